/** The only field of a record that a `RecordSet` uses: `cell`, a small number that no other record has, or -1 once the record is removed. */
interface Numbered {
  readonly cell: number;
}

/**
 * A set of pending records in the order of their insertion. A `Set` would allocate a new table whenever it fills or empties, and these sets
 * do so for each batch of events.
 */
export class RecordSet<Record extends Numbered> {
  size = 0;
  /** The positions below `#end` are in use. A deleted record leaves a gap. */
  readonly #records: (Record | undefined)[] = [];
  /** Indexed by a record's `cell`: the position in `#records` at which that record was last put. */
  #positions = new Int32Array(64);
  #end = 0;

  has(record: Record): boolean {
    const { cell } = record;
    if (this.size === 0 || cell < 0 || cell >= this.#positions.length) return false;
    return this.#records[this.#positions[cell]!] === record;
  }

  /** Does nothing for a record whose `cell` is -1. */
  add(record: Record): void {
    const { cell } = record;
    if (cell < 0 || this.has(record)) return;
    if (cell >= this.#positions.length) this.#grow(2 * cell);
    this.#positions[cell] = this.#end;
    this.#records[this.#end] = record;
    this.#end += 1;
    this.size += 1;
  }

  /** Call it before the record's `cell` is set to -1, because the record is found by that number. */
  delete(record: Record): void {
    if (!this.has(record)) return;
    this.#records[this.#positions[record.cell]!] = undefined;
    this.size -= 1;
    if (this.size === 0) this.#end = 0;
  }

  /** Returns the records as a new array, and closes the gaps that deleted records have left. */
  list(): Record[] {
    const listed = this.take();
    for (const record of listed) this.add(record);
    return listed;
  }

  /** Empties the set. @returns its records */
  take(): Record[] {
    const taken = new Array<Record>(this.size);
    let count = 0;
    for (let at = 0; at < this.#end; at += 1) {
      const record = this.#records[at];
      this.#records[at] = undefined;
      if (record !== undefined) taken[count++] = record;
    }
    this.size = this.#end = 0;
    return taken;
  }

  #grow(cells: number): void {
    const grown = new Int32Array(cells);
    grown.set(this.#positions);
    this.#positions = grown;
  }
}
