import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { replyProbeOf } from '../../flows/flow-place.ts';
import { KeyMemory } from '../../flows/key-memory.ts';
import { checksWindows, isOpenTcp } from '../../flows/tcp-tracking.ts';

const remembered = 1 << 16;
/** `deleted`: the log has deleted a flow with these tuples, but the entry may be of a later one. */
const Note = { outlived: 1, reborn: 2, deleted: 3 } as const;

/**
 * The entries of a MASTER's kernel whose rows the log has deleted. A firewall that got the VIPs while it was behind has many. They stay,
 * because packets may use them, unless the log has given one of their tuples to a newer flow.
 */
export class OutlivedEntries {
  readonly #byKey = new KeyMemory(remembered);
  /** By both tuples, because the key's next connection may have another NAT port. */
  readonly #byFlow = new KeyMemory(remembered);
  readonly #probe = new FlowKeyProbe();

  /** The key's row was replaced, and its NAT is no longer known. */
  addKey(key: FlowKeyProbe): void {
    if (this.#byKey.recall(key) !== Note.reborn) this.#byKey.remember(key, Note.outlived);
  }

  /** @param wasInKernel whether this kernel is known to have had the row */
  addRow(row: FlowFields, wasInKernel: boolean): void {
    if (this.#byKey.recall(this.#probe.set(row)) === Note.reborn) return;
    const name = this.#nameOf(row);
    if (wasInKernel) this.#byFlow.remember(name, Note.outlived);
    else if (!this.#byFlow.has(name)) this.#byFlow.remember(name, Note.deleted);
  }

  /** The generation shows that this very connection is over, even if it began here. */
  addConnection(flow: FlowFields): void {
    this.#byFlow.remember(this.#nameOf(flow), Note.outlived);
  }

  /** Packets have begun another flow with this key. */
  noteNew(entry: FlowFields): void {
    this.#byKey.remember(this.#probe.set(entry), Note.reborn);
    const name = this.#nameOf(entry);
    if (this.#byFlow.has(name)) this.#byFlow.remember(name, Note.reborn);
  }

  has(entry: FlowFields): boolean {
    const note = this.#byFlow.recall(this.#nameOf(entry));
    // A later connection would check its windows: only replicated ones are liberal.
    const isCopy = note === Note.deleted && isOpenTcp(entry) && !checksWindows(entry);
    return isCopy || note === Note.outlived || this.mayDelete(entry);
  }

  /** The entry is in the way of a row, and yields to it. */
  allowDelete(entry: FlowFields): void {
    this.#byKey.remember(this.#probe.set(entry), Note.outlived);
  }

  /** It reads only the key. */
  mayDelete(key: FlowFields): boolean {
    return this.#byKey.recall(this.#probe.set(key)) === Note.outlived;
  }

  clear(): void {
    this.#byKey.clear();
    this.#byFlow.clear();
  }

  /** A `KeyMemory` compares the hash, and a second hash of the words. */
  #nameOf(flow: FlowFields): FlowKeyProbe {
    const name = this.#probe.set(flow);
    name.hash ^= replyProbeOf(flow).hash;
    return name;
  }
}
