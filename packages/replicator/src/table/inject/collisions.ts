import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import type { Domain } from '../../flows/domain.ts';
import { sameKey, sameReply } from '../../flows/flow-place.ts';
import { SlotFlag } from '../../flows/local-flag.ts';
import { copyOfFlow } from '../../flows/packed-flows.ts';
import { isStray } from '../../flows/stray-entry.ts';
import {
  checksWindows,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
  isReplied,
} from '../../flows/tcp-tracking.ts';
import { countBy, type ReplicatorCounters } from '../../metrics.ts';
import type { Hold } from '../../path/hold.ts';
import type { NodeKernel } from '../../ports.ts';
import type { OutlivedEntries } from './outlived-entries.ts';

/** What collisions need of the replicated table. */
interface CollidingTable {
  find(flow: FlowFields): number;
  read(slot: number, into: FlowFields): void;
  localFlags(slot: number): number;
  setLocalFlags(slot: number, flags: number): void;
  /** Log index of the last change of the row. */
  localIndex(slot: number): number;
}

export interface CollisionsDependencies {
  readonly kernel: NodeKernel;
  readonly table: CollidingTable;
  readonly domain: Domain;
  readonly hold: Hold;
  readonly counters: ReplicatorCounters;
  /** Whether this kernel may be cleaned now: only a standby deletes (rules K8, K10). */
  readonly mayDelete: () => boolean;
  /** Whether packets may use this standby's entries. */
  readonly isForwarding?: () => boolean;
  /** The entry is ahead of its row. */
  readonly onAhead?: (entry: FlowFields) => void;
  /** Reports an entry that packets have made or changed without an event, as a resync does. @returns whether it is ahead of the row */
  readonly inspect?: (slot: number, row: FlowFields, entry: FlowFields) => boolean;
  /** The row cannot be written yet. */
  readonly defer: (slot: number) => void;
  readonly outlived: OutlivedEntries;
  readonly isAddOnly: () => boolean;
  /** This kernel is the truth: what it cannot have has ended. */
  readonly isTruth: () => boolean;
  readonly deleteKernelEntry: (entry: FlowFields) => void;
  readonly enqueue: (slot: number) => void;
  /** As `enqueue`, where this kernel is the truth. */
  readonly restore: (slot: number) => void;
  /** The row's flow is in the kernel as it should be. */
  readonly onFound: (slot: number) => void;
}

/** Rule K12: a create that finds something in its way has met its own original tuple, or somebody else's reply tuple. */
export class Collisions {
  readonly #dependencies: CollisionsDependencies;
  readonly #row = new FlowRecord();

  constructor(dependencies: CollisionsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Looks at what was in the way of these creates, and settles each. */
  async resolve(collided: readonly FlowRecord[]): Promise<void> {
    const { kernel, table, isAddOnly } = this.#dependencies;
    const flows = isAddOnly() ? await this.#replaceStrays(collided) : collided;
    const byReply: FlowRecord[] = [];
    const found = new Set<number>();
    await kernel.lookup(flows, 'original', (position, entry, isAhead) => {
      found.add(position);
      if (isAhead) this.#defer(flows[position]!);
      else this.#onSameOriginal(flows[position]!, entry);
    });
    flows.forEach((flow, position) => {
      if (!found.has(position)) byReply.push(flow);
    });
    if (byReply.length === 0) return;
    found.clear();
    await kernel.lookup(byReply, 'reply', (position, entry, isAhead) => {
      found.add(position);
      if (isAhead && !this.#dependencies.isTruth()) this.#defer(byReply[position]!);
      else this.#onSameReply(byReply[position]!, entry);
    });
    byReply.forEach((flow, position) => {
      const slot = found.has(position) ? -1 : table.find(flow);
      // It had run out of time, and is gone now: the kernel takes such an entry away when it is looked for.
      if (slot >= 0) this.#createOnceMore(slot, null);
    });
  }

  /** The servers' packets may have reached this MASTER before the rows. @returns the other flows */
  async #replaceStrays(flows: readonly FlowRecord[]): Promise<readonly FlowRecord[]> {
    const { kernel, table, domain, outlived } = this.#dependencies;
    const strays = new Map<FlowRecord, FlowRecord>();
    await kernel.lookup(flows, 'reply', (at, entry) => {
      if (!sameKey(entry, flows[at]!) && isStray(entry, flows[at]!) && domain.contains(entry))
        strays.set(flows[at]!, copyOfFlow(entry));
    });
    const blocked = [...strays.keys()];
    // The client may have begun another flow.
    await kernel.lookup(blocked, 'original', (at, entry) => {
      if (!isStray(entry, blocked[at]!) || !domain.contains(entry)) strays.delete(blocked[at]!);
    });
    for (const [flow, entry] of strays) {
      const slot = table.find(flow);
      outlived.allowDelete(entry);
      if (slot >= 0) this.#replace(slot);
    }
    return flows.filter((it) => !strays.has(it));
  }

  #onSameOriginal(flow: FlowRecord, entry: FlowFields): void {
    const { table, domain, hold, mayDelete, onFound, enqueue } = this.#dependencies;
    const slot = table.find(flow);
    if (slot < 0) return;
    // The kernel looks among the tuples of both directions: this may be the other way of another flow.
    if (table.find(entry) !== slot) this.#onSameReply(flow, entry);
    else if (!domain.contains(entry)) this.#giveUp(slot);
    else if (this.#dependencies.isAddOnly() && hold.isEarlierUse(entry, flow)) this.#replace(slot);
    else if (this.#isAhead(slot, flow, entry)) onFound(slot);
    else if (sameReply(flow, entry)) {
      onFound(slot);
      // Its handshake ended while this node was active, so nobody has reported that.
      if (isHalfOpenTcp(flow) && isOpenTcp(entry)) this.#dependencies.onAhead?.(entry);
      if (mayDelete()) enqueue(slot);
    } else {
      // Another life of the tuple, translated otherwise: it cannot be changed into this one.
      this.#clearTheWay(slot, entry, this.#supersedes(flow, entry));
    }
  }

  /** Only once, so the row wins if the active node refuses the entry. */
  #isAhead(slot: number, row: FlowFields, entry: FlowFields): boolean {
    const { table, inspect, outlived, isAddOnly } = this.#dependencies;
    const flags = table.localFlags(slot);
    table.setLocalFlags(slot, flags & ~SlotFlag.uninspected);
    if ((flags & SlotFlag.uninspected) === 0) return false;
    return isAddOnly() ? !outlived.has(entry) : (inspect?.(slot, row, entry) ?? false);
  }

  /** A translated port that was given to a new flow: the old one leaves, if the table has forgotten it or knows it as older. */
  #onSameReply(flow: FlowRecord, entry: FlowFields): void {
    const { table, domain, isTruth } = this.#dependencies;
    const slot = table.find(flow);
    if (slot < 0) return;
    // The entry has expired here, and packets have taken its port.
    if (isClosedTcp(flow) && !isClosedTcp(entry) && this.#dependencies.isForwarding?.()) return;

    const other = this.#rowOf(entry);
    const isNewer = other < 0 || table.localIndex(slot) > table.localIndex(other);
    // The active node keeps an open flow that it has logged. Standbys would keep the newer row's entry in its place.
    const yields = !isNewer || (other >= 0 && !isClosedTcp(entry));
    if (yields && isTruth()) {
      // The next comparison says so to all (rule K9).
      const ended = SlotFlag.seenInKernel | SlotFlag.destroyedHere;
      table.setLocalFlags(slot, table.localFlags(slot) | ended);
    } else if (!isNewer || !domain.contains(entry)) this.#giveUp(slot);
    else {
      this.#clearTheWay(slot, entry, other < 0 && this.#supersedes(flow, entry));
      // The entry has kept its tuple's next connection out, too.
      if (other < 0 && table.find(entry) >= 0) this.#dependencies.enqueue(table.find(entry));
    }
  }

  /** On a standby, the row with the entry's key may be of the tuple's next connection. @returns its slot, or -1 */
  #rowOf(entry: FlowFields): number {
    const { table, mayDelete } = this.#dependencies;
    const slot = table.find(entry);
    if (slot < 0 || !mayDelete()) return slot;
    table.read(slot, this.#row);
    return sameReply(this.#row, entry) ? slot : -1;
  }

  /** A kernel that is only added to has missed the delete of the tuple's earlier use. It would drop the new connection's packets. */
  #replace(slot: number): void {
    const { table } = this.#dependencies;
    if ((table.localFlags(slot) & SlotFlag.retried) === 0) {
      table.setLocalFlags(slot, table.localFlags(slot) | SlotFlag.frozen);
    }
    this.#createOnceMore(slot, null);
  }

  /** Whether a MASTER gives up an entry that has no row. A copy that no packet has used is never the newer flow. */
  #supersedes(row: FlowFields, entry: FlowFields): boolean {
    const { outlived, hold, isAddOnly } = this.#dependencies;
    if (!isAddOnly() || isClosedTcp(row) || (isReplied(entry) && !isReplied(row))) return false;
    return (
      outlived.has(entry) || isClosedTcp(entry) || (hold.isUnused(entry) && !checksWindows(entry))
    );
  }

  #defer(row: FlowFields): void {
    const slot = this.#dependencies.table.find(row);
    if (slot >= 0 && !isClosedTcp(row)) this.#dependencies.defer(slot);
  }

  #clearTheWay(slot: number, entry: FlowFields, isSuperseded: boolean): void {
    const { mayDelete, outlived } = this.#dependencies;
    if (isSuperseded) outlived.allowDelete(entry);
    if (mayDelete() || isSuperseded) this.#createOnceMore(slot, entry);
    else this.#giveUp(slot);
  }

  /** After the delete of the entry that is in the way. A second collision defers the row. */
  #createOnceMore(slot: number, inTheWay: FlowFields | null): void {
    const { table, deleteKernelEntry, enqueue, restore, isTruth } = this.#dependencies;
    const flags = table.localFlags(slot);
    const hasEnded = isTruth() && (flags & SlotFlag.destroyedHere) !== 0;
    if (flags & SlotFlag.retried || hasEnded) {
      this.#giveUp(slot);
      table.read(slot, this.#row);
      this.#defer(this.#row);
      return;
    }
    table.setLocalFlags(slot, flags | SlotFlag.retried);
    if (inTheWay !== null) deleteKernelEntry(inTheWay);
    if (isTruth()) restore(slot);
    else enqueue(slot);
  }

  #giveUp(slot: number): void {
    const { table, counters } = this.#dependencies;
    countBy(counters.kernelFailures, 'EEXIST');
    table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.retried);
  }
}
