import {
  FlowAttribute,
  type FlowFields,
  type FlowKeyProbe,
  FlowRecord,
  OperationCells,
  OperationKind,
  type OperationWriter,
  PROBE_WORDS_MAX,
} from '@raftwall/flow-table';
import { mergeFlow } from '../flows/merge-flow.ts';

/**
 * A flow's pending operation. `touch` changes only the timeout. `replace` is a delete and then a create of the same tuple: these are two
 * connections, so their attributes are not merged (rule K2).
 */
export const PendingKind = {
  cancelled: 0,
  create: 1,
  update: 2,
  delete: 3,
  replace: 4,
  touch: 5,
} as const;

/** The operation that a cell stores for each kind. The delete of a `replace` is added by `writeTo`. */
const operationOf: Readonly<Record<number, OperationKind>> = {
  [PendingKind.create]: OperationKind.create,
  [PendingKind.update]: OperationKind.update,
  [PendingKind.delete]: OperationKind.delete,
  [PendingKind.replace]: OperationKind.create,
  [PendingKind.touch]: OperationKind.touch,
};

const unpacked = new FlowRecord();

/**
 * The pending operations of one capture window, the short time in which changes are gathered for one batch. Each flow has one *cell*, which
 * stores its operation, and the cells are in the order in which the flows first changed. The cells' storage is reused by the next window,
 * so a window makes no garbage.
 */
export class PendingFlows {
  #cells = new OperationCells();
  #kinds = new Uint8Array(64);
  /** The `FlowAttribute` bits that each cell's operation carries. */
  #attributes = new Uint16Array(64);
  /**
   * For each cell that creates a connection, its generation: a number that distinguishes connections with the same tuple. 0 if the cell
   * creates no connection, or the connection has not been sent directly to the other firewalls.
   */
  #generations = new Float64Array(64);
  #keys = new Uint32Array(64 * PROBE_WORDS_MAX);
  /** Open addressing: cell number + 1, 0 for a free place; at most half full. */
  #index = new Uint32Array(128);
  #size = 0;
  #live = 0;

  /** Cells in use, cancelled ones included. */
  get size(): number {
    return this.#size;
  }

  /** The number of flows whose operation is not cancelled. */
  get live(): number {
    return this.#live;
  }

  /** Cell of the flow, or -1. */
  find(probe: FlowKeyProbe): number {
    const mask = this.#index.length - 1;
    for (let place = probe.hash & mask; ; place = (place + 1) & mask) {
      const cell = this.#index[place]! - 1;
      if (cell < 0) return -1;
      if (probe.isStored(this.#keys, cell * PROBE_WORDS_MAX)) return cell;
    }
  }

  kindOf(probe: FlowKeyProbe): number {
    const cell = this.find(probe);
    return cell < 0 ? PendingKind.cancelled : this.kind(cell);
  }

  kind(cell: number): number {
    return this.#kinds[cell]!;
  }

  /** Sets the flow's operation. Unlike `merge`, it keeps nothing of an earlier one. @returns the flow's cell */
  put(probe: FlowKeyProbe, kind: number, flow: FlowFields, generation = 0): number {
    const known = this.find(probe);
    const cell = known < 0 ? this.#claim(probe) : known;
    this.#fill(cell, kind, probe, flow);
    this.#generations[cell] = generation;
    return cell;
  }

  /**
   * Merges the attributes that `flow` carries into the cell, and keeps the cell's other attributes. Most events carry every attribute that
   * the cell has, so the cell is just overwritten, without being unpacked.
   */
  merge(cell: number, probe: FlowKeyProbe, flow: FlowFields): void {
    const kind = this.#kinds[cell] === PendingKind.touch ? PendingKind.update : this.#kinds[cell]!;
    const isWhole = (this.#attributes[cell]! & ~flow.attributes) === 0;
    if (!isWhole) {
      this.#cells.read(cell, unpacked);
      mergeFlow(unpacked, flow);
    }
    this.#fill(cell, kind, probe, isWhole ? flow : unpacked);
  }

  /** Returns the cell's flow in a shared object, which is valid until the next `read`, `merge` or `writeTo`. */
  read(cell: number): FlowFields {
    this.#cells.read(cell, unpacked);
    return unpacked;
  }

  /** Removes the connection's generation from the cell. @returns that generation, or 0 if the cell had none */
  takeGeneration(cell: number): number {
    const generation = this.#generations[cell]!;
    this.#generations[cell] = 0;
    return generation;
  }

  cancel(cell: number): void {
    this.#setKind(cell, PendingKind.cancelled);
  }

  /**
   * Deletes a connection whose create is still in this cell. The other firewalls have already received the connection directly, and
   * remember it as uncommitted until a create with its generation is in the log. So the create is not cancelled: the batch gets both the
   * create and the delete.
   *
   * @returns false if the cell has no generation, and is unchanged
   */
  endAnnounced(cell: number): boolean {
    if (this.#generations[cell] === 0) return false;
    this.#setKind(cell, PendingKind.delete);
    return true;
  }

  /**
   * Writes the operations of all cells that are not cancelled, in order.
   *
   * @returns the generations of the creates, followed by those in `more`
   */
  writeTo(writer: OperationWriter, more: readonly number[] = []): Uint8Array {
    const generations = new Float64Array(this.#size + more.length);
    let creates = 0;
    for (let cell = 0; cell < this.#size; cell += 1) {
      const [kind, generation] = [this.#kinds[cell]!, this.#generations[cell]!];
      const isBrief = kind === PendingKind.delete && generation > 0;
      if (isBrief || kind === PendingKind.replace) this.#cells.read(cell, unpacked);
      if (kind === PendingKind.replace) writer.delete(unpacked);
      if (kind !== PendingKind.cancelled) this.#cells.writeTo(cell, writer);
      if (isBrief || operationOf[kind] === OperationKind.create)
        generations[creates++] = generation;
      if (isBrief) writer.delete(unpacked);
    }
    generations.set(more, creates);
    return new Uint8Array(generations.buffer, 0, 8 * (creates + more.length));
  }

  /**
   * Takes over the cell storage of a window that has been written into a batch. From now on, only the keys and kinds of `written` may be
   * read.
   */
  takeCells(written: PendingFlows): void {
    [this.#cells, written.#cells] = [written.#cells, this.#cells];
  }

  clear(): void {
    this.#size = 0;
    this.#live = 0;
    this.#index.fill(0);
  }

  #fill(cell: number, kind: number, probe: FlowKeyProbe, flow: FlowFields): void {
    this.#cells.set(cell, operationOf[kind]!, probe, flow);
    this.#attributes[cell] = kind === PendingKind.touch ? FlowAttribute.timeout : flow.attributes;
    this.#setKind(cell, kind);
  }

  #setKind(cell: number, kind: number): void {
    if (this.#kinds[cell] === PendingKind.cancelled) this.#live += 1;
    if (kind === PendingKind.cancelled) this.#live -= 1;
    this.#kinds[cell] = kind;
  }

  #claim(probe: FlowKeyProbe): number {
    if (this.#size === this.#kinds.length) this.#grow();
    const cell = this.#size;
    this.#size += 1;
    this.#kinds[cell] = PendingKind.cancelled;
    probe.store(this.#keys, cell * PROBE_WORDS_MAX);
    this.#place(cell);
    return cell;
  }

  #place(cell: number): void {
    const mask = this.#index.length - 1;
    // A stored probe begins with its hash.
    let place = this.#keys[cell * PROBE_WORDS_MAX]! & mask;
    while (this.#index[place] !== 0) place = (place + 1) & mask;
    this.#index[place] = cell + 1;
  }

  #grow(): void {
    const capacity = this.#kinds.length * 2;
    this.#kinds = grown(this.#kinds, new Uint8Array(capacity));
    this.#attributes = grown(this.#attributes, new Uint16Array(capacity));
    this.#generations = grown(this.#generations, new Float64Array(capacity));
    this.#keys = grown(this.#keys, new Uint32Array(capacity * PROBE_WORDS_MAX));
    this.#index = new Uint32Array(capacity * 2);
    for (let cell = 0; cell < this.#size; cell += 1) this.#place(cell);
  }
}

function grown<T extends Uint8Array | Uint16Array | Uint32Array | Float64Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
