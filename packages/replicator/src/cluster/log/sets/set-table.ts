import {
  bytesOf,
  combinedSource,
  decodeRows,
  deleted,
  encodeRows,
  Operation,
  rowOf,
  type SetRow,
  Source,
} from './set-row.ts';

/** Of all sets together. Deleted and expired elements count until their capacity is needed. */
export const setLimits = { elements: 250_000, bytes: 24 * 1024 * 1024 } as const;
const sweepIntervalMs = 60_000;
/** A saved ruleset brings elements back with the time that they had left, so expired ones are remembered too. */
const expiredKeptMs = 86_400_000;

/** A firewall has one batch on its way at a time, and repeats it until it is applied. */
export interface SetBatch {
  readonly node: string;
  readonly run: string;
  readonly sequence: number;
  /** By the cluster's clock, as all times in the table, and by this firewall's wall clock. */
  readonly atMs: number;
  readonly wallMs: number;
  /** The ids of all sets that this firewall replicates. */
  readonly declared: readonly string[];
  /** The id of the set that the rows belong to. */
  readonly set: string;
  readonly rows: Uint8Array;
  /**
   * Only in the batch that ends a load, and 0 for a reload. After a boot: the rows of that firewall's load all have a higher tag.
   * A declared element is deleted when every firewall has booted without it, as it would be on a single firewall.
   */
  readonly bootIndex?: number | undefined;
  /** From feature level 5. Without it, `bootIndex` is about the rows with the source `guessed`. */
  readonly knowsSources?: boolean | undefined;
}

export interface StoredSet {
  readonly rows: Map<string, SetRow>;
  /** The newest delete that is no longer remembered. */
  forgottenIndex: number;
  /** By firewall: its `bootIndex`, if it has booted since the last reload. */
  boots?: Boots | undefined;
}

type Boots = readonly (readonly [node: string, index: number])[];

type Writer = Pick<SetBatch, 'run' | 'sequence' | 'declared'>;

/** Plain data, for the checkpoint and for another thread. */
export type PackedSets = readonly [
  times: readonly [atMs: number, wallMs: number, sweptAtMs: number],
  writers: readonly (readonly [string, Writer])[],
  sets: readonly (readonly [id: string, forgottenIndex: number, rows: Uint8Array, boots?: Boots])[],
];

/** Sets with one name and different types share no elements. The type of a set that was never seen is empty. */
export function setId(name: string, type: string): string {
  return `${name}\n${type}`;
}

function nameOf(id: string): string {
  return id.split('\n')[0]!;
}

/** A declared element that is deleted and added again before the next load is still a declared one. */
function staysDeclared(row: SetRow | undefined): boolean {
  return row?.source === Source.guessed || (row?.source === Source.declared && row.expiresMs === 0);
}

/** The replicated elements of named sets. It is a pure function of the log. */
export class SetTable {
  readonly sets = new Map<string, StoredSet>();
  readonly writers = new Map<string, Writer>();
  /** Of the newest batch. */
  atMs = 0;
  wallMs = 0;
  #sweptAtMs = 0;
  #rows = 0;
  #bytes = 0;

  constructor([times, writers, sets]: PackedSets = [[0, 0, 0], [], []]) {
    [this.atMs, this.wallMs, this.#sweptAtMs] = times;
    for (const [node, writer] of writers) this.writers.set(node, writer);
    for (const [id, forgottenIndex, bytes, boots] of sets) {
      const rows = decodeRows(bytes);
      this.sets.set(id, { rows, forgottenIndex, boots });
      this.#rows += rows.size;
      for (const [key, row] of rows) this.#bytes += bytesOf(key, row);
    }
  }

  pack(): PackedSets {
    return [
      [this.atMs, this.wallMs, this.#sweptAtMs],
      [...this.writers],
      [...this.sets].map(([id, { forgottenIndex, rows, boots }]) => {
        const fields = [id, forgottenIndex, encodeRows(rows)] as const;
        return boots ? [...fields, boots] : fields;
      }),
    ];
  }

  /** Whether a new element may be taken at this time. */
  hasCapacity(atMs: number): boolean {
    return this.#usage < 1 || atMs - this.#sweptAtMs >= sweepIntervalMs;
  }

  /** As a firewall has declared it; empty if it has not. */
  typeOn(node: string, name: string): string {
    const start = setId(name, '');
    return (
      this.writers
        .get(node)
        ?.declared.find((id) => id.startsWith(start))
        ?.slice(start.length) ?? ''
    );
  }

  /** The types of a set that no firewall has any more, with their rows. */
  earlierTypes(name: string): (readonly [type: string, set: StoredSet])[] {
    const start = setId(name, '');
    const writers = [...this.writers.values()];
    return [...this.sets]
      .filter(([id]) => id.startsWith(start) && writers.every((it) => !it.declared.includes(id)))
      .map(([id, set]) => [id.slice(start.length), set]);
  }

  hasApplied({ node, run, sequence }: SetBatch): boolean {
    const known = this.writers.get(node);
    return known?.run === run && known.sequence >= sequence;
  }

  /** @returns the keys that may have changed */
  apply(batch: SetBatch, index: number, members: readonly string[]): Iterable<string> {
    if (this.hasApplied(batch)) return [];
    const { node, run, sequence, declared, atMs } = batch;
    const operations = decodeRows(batch.rows);
    if (atMs >= this.atMs) [this.atMs, this.wallMs] = [atMs, batch.wallMs];
    for (const id of this.writers.keys()) if (!members.includes(id)) this.writers.delete(id);
    this.writers.set(node, { run, sequence, declared });
    this.#keepDeclared();
    if (atMs - this.#sweptAtMs >= sweepIntervalMs) this.#sweep(atMs);
    const set = this.sets.get(batch.set);
    if (set) for (const [key, operation] of operations) this.#change(set, key, operation, index);
    if (set === undefined || batch.bootIndex === undefined) return operations.keys();
    return [...operations.keys(), ...this.#endLoad(set, batch, index)];
  }

  /** @returns the keys that it has deleted */
  #endLoad(set: StoredSet, batch: SetBatch, index: number): string[] {
    const { node, bootIndex, set: id } = batch;
    const replaced = batch.knowsSources ? Source.declared : Source.guessed;
    const boots = new Map(bootIndex ? [...(set.boots ?? []), [node, bootIndex]] : []);
    const writers = [...this.writers].filter(([, it]) => it.declared.includes(id));
    set.boots = writers.map(([it]) => [it, boots.get(it) ?? 0]);
    const oldest = Math.min(bootIndex!, ...set.boots.map(([, it]) => it));
    // The deleted rows show which part of a merged range was declared.
    const hasMerged = [...set.rows.values()].some(
      ({ source, expiresMs }) => source === Source.merged && expiresMs >= this.atMs,
    );
    const keys: string[] = [];
    set.rows.forEach((row, key) => {
      const { source, tag, expiresMs } = row;
      const isDead = expiresMs < this.atMs;
      if (isDead && source && !hasMerged) set.rows.set(key, rowOf(row, tag));
      else if (!isDead && source === replaced && tag <= oldest) keys.push(key);
    });
    for (const key of keys) this.#put(set, key, rowOf(deleted, index));
    return keys;
  }

  get #usage(): number {
    return Math.max(this.#rows / setLimits.elements, this.#bytes / setLimits.bytes);
  }

  #change(set: StoredSet, key: string, operation: SetRow, index: number): void {
    const row = set.rows.get(key);
    const { tag } = operation;
    if (tag !== Operation.add && (row === undefined || row.expiresMs === 0)) return;
    const isFresh =
      tag === Operation.add && (row?.expiresMs ?? 0) < this.atMs && !staysDeclared(row);
    const source = combinedSource(isFresh ? Source.runTime : row?.source, operation.source);
    if (tag === Operation.declare) this.#put(set, key, rowOf(row!, index, source));
    else if (tag !== Operation.extend) {
      const next = rowOf(tag === Operation.delete ? deleted : operation, index, source);
      const fits = row === undefined ? this.#usage < 1 : this.#bytes < setLimits.bytes;
      if (fits || bytesOf(key, next) <= bytesOf(key, row)) this.#put(set, key, next);
    } else if (operation.expiresMs > row!.expiresMs)
      this.#put(set, key, rowOf({ ...operation, value: row!.value }, index, source));
  }

  #put({ rows }: StoredSet, key: string, row: SetRow | undefined): void {
    this.#bytes += bytesOf(key, row) - bytesOf(key, rows.get(key));
    this.#rows -= rows.size;
    if (row === undefined) rows.delete(key);
    else rows.set(key, row);
    this.#rows += rows.size;
  }

  #keepDeclared(): void {
    const ids = new Set([...this.writers.values()].flatMap(({ declared }) => declared));
    for (const id of ids)
      if (!this.sets.has(id)) this.sets.set(id, { rows: new Map(), forgottenIndex: 0 });
    // The elements of an earlier type stay, so that a changed declaration can be taken back.
    const names = new Set([...ids].map(nameOf));
    for (const [id, set] of this.sets) {
      if (names.has(nameOf(id))) continue;
      for (const key of set.rows.keys()) this.#put(set, key, undefined);
      this.sets.delete(id);
    }
  }

  /** Half of the capacity stays free for new elements, if live ones do not need it. */
  #sweep(atMs: number): void {
    this.#sweptAtMs = atMs;
    const isTight = this.#usage > 0.5;
    for (const set of this.sets.values()) {
      set.rows.forEach(({ expiresMs, tag }, key) => {
        const isOld = expiresMs > 0 && expiresMs < atMs - expiredKeptMs;
        if (!(isTight ? expiresMs < atMs : isOld)) return;
        if (expiresMs === 0) set.forgottenIndex = Math.max(set.forgottenIndex, tag);
        this.#put(set, key, undefined);
      });
    }
  }
}
