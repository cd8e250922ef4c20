import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { replyProbeOf } from '../flows/flow-place.ts';
import { KeyMemory } from '../flows/key-memory.ts';
import { checksWindows, isOpenTcp } from '../flows/tcp-tracking.ts';

const remembered = 1 << 16;
const Note = { outlived: 1, reborn: 2 } as const;

/**
 * The entries of a MASTER's kernel whose rows the log has deleted. A firewall that got the VIPs while it was behind has many. They stay,
 * because packets may use them, unless the log has given one of their tuples to a newer flow.
 */
export class OutlivedEntries {
  readonly #notes = new KeyMemory(remembered);
  readonly #replies = new KeyMemory(remembered);
  readonly #probe = new FlowKeyProbe();

  add(key: FlowKeyProbe): void {
    if (this.#notes.recall(key) !== Note.reborn) this.#notes.remember(key, Note.outlived);
  }

  /** The same with the flow's NAT. @param isKnown whether the kernel's entry is known to be of this flow */
  addFlow(flow: FlowFields, isKnown = true): void {
    if (isKnown) this.add(this.#probe.set(flow));
    this.#replies.remember(replyProbeOf(flow));
  }

  /** Packets have made it, but they belong to a row. */
  addStray(entry: FlowFields): void {
    this.#notes.remember(this.#probe.set(entry), Note.outlived);
  }

  /** Packets have begun another flow with this key. */
  noteNew(entry: FlowFields): void {
    this.#notes.remember(this.#probe.set(entry), Note.reborn);
  }

  has(entry: FlowFields): boolean {
    return this.#notes.recall(this.#probe.set(entry)) === Note.outlived;
  }

  /** A snapshot deletes all rows and brings most of them again, so only the NAT shows that the entry is not of a later connection. */
  recognize(entry: FlowFields): boolean {
    if (!this.#replies.has(replyProbeOf(entry))) return false;
    // A later connection would check its windows: only replicated ones are liberal.
    if (isOpenTcp(entry) && !checksWindows(entry)) this.add(this.#probe.set(entry));
    return this.has(entry);
  }

  clear(): void {
    this.#replies.clear();
    this.#notes.clear();
  }
}
