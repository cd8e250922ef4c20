import { type ExpectationFields, type FlowFields, FlowRecord } from '@raftwall/flow-table';
import type { LocalDisk } from '../../base/ports.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { changeFlags, SlotFlag } from '../flows/local-flag.ts';
import { isClosedTcp, isOpenTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import { isRenewedElsewhere } from '../kernel/entry-timeouts.ts';
import type { Applier } from './applier.ts';

interface Context
  extends Pick<
    GroupContext,
    | 'appliedIndex'
    | 'domain'
    | 'group'
    | 'isReady'
    | 'options'
    | 'replayedUntil'
    | 'state'
    | 'table'
    | 'tenure'
  > {
  readonly applier: Applier;
  readonly disk?: LocalDisk | undefined;
}

/** A row has the timeout of the active node's last dump. The pause between two dumps is at most 20 s, and a commit follows within a second. */
const expiredSecondsMax = 23;

/** Queues a group's committed changes for this kernel, unless they came from it. */
export class CommittedChanges {
  readonly #context: Context;
  readonly #row = new FlowRecord();

  constructor(context: Context) {
    this.#context = context;
  }

  flowTouched(slot: number): void {
    // A standby's extension outlasts what the flow has left; only a comparison renews it (rule K14).
    const { applier, tenure } = this.#context;
    if (applier.mode === 'active') this.#markOwn(slot, false);
    else if (applier.mode !== 'addOnly') this.#revive(slot);
    else if (!tenure.isOwnEpoch) this.#queue(slot, false);
  }

  /** A row that this kernel has had in its tenure is not written again. If its entry is gone, the flow has ended. */
  flowChanged(slot: number, replaced: boolean): void {
    const { table, applier, tenure } = this.#context;
    const hasHad = applier.mode === 'active' || tenure.covers(table.localIndex(slot));
    if (hasHad) this.#markOwn(slot, replaced);
    else this.#queue(slot, replaced);
  }

  #queue(slot: number, replaced: boolean): void {
    const { applier } = this.#context;
    if (replaced) this.#context.table.setLocalFlags(slot, 0);
    else this.#revive(slot);
    if (!this.#isHistory) applier.enqueue(slot);
  }

  /** A row is about to leave the table. An entry outside the replication filter stays in this kernel. */
  flowRemoved(row: FlowFields, isRevoked = false): void {
    const { table, applier, domain, isReady } = this.#context;
    if (applier.mode === 'active' || !(domain.contains(row) || domain.isStranded(row))) return;
    // A row's timeout counts from when it is applied, so it shows nothing on a node that is catching up.
    const hasTimeLeft = row.timeoutSeconds > expiredSecondsMax && isReady();
    const cause =
      isOpenTcp(row) || isClosedTcp(row) || hasTimeLeft ? Reason.closed : Reason.expired;
    const slot = table.find(row);
    const generation = slot < 0 ? 0 : table.generation(slot);
    applier.end(row, isRevoked ? Reason.revoked : cause, generation);
    if (isRevoked && this.#isNewsToKernel) applier.revoke(row, generation);
    // It may have kept another row with its NAT port from the kernel.
    const rival = slot < 0 ? -1 : table.findRival(slot);
    if (rival >= 0 && applier.mode === 'standby') applier.enqueue(rival);
  }

  expectationChanged(expectation: ExpectationFields, change: 'expected' | 'gone'): void {
    const { applier, tenure } = this.#context;
    const isOwn = applier.mode === 'addOnly' && tenure.isOwnEpoch;
    if (!isOwn && !this.#isHistory) applier.expectationChanged(expectation, change);
  }

  /** After its own batch, or one that an earlier run has applied, this kernel may have the next connections of the tuples. */
  get #isNewsToKernel(): boolean {
    const { state, group, options, disk, appliedIndex, replayedUntil } = this.#context;
    const appliedBefore = disk?.stamp?.applied.index ?? replayedUntil();
    return state.group(group).node !== options.node && appliedIndex() >= appliedBefore;
  }

  /** Rule K8: a kernel that is only added to would keep every flow that has ended since. */
  get #isHistory(): boolean {
    const { applier, appliedIndex, replayedUntil } = this.#context;
    return applier.mode === 'addOnly' && appliedIndex() < replayedUntil();
  }

  /** The flow may have expired here only because its packets pass another firewall. A MASTER's own late commits hide such an expiry from the flags. */
  #revive(slot: number): void {
    const { table, applier } = this.#context;
    const flags = table.localFlags(slot);
    if ((flags & SlotFlag.destroyedHere) === 0 && applier.mode !== 'addOnly') return;
    table.read(slot, this.#row);
    if (!isRenewedElsewhere(this.#row)) return;
    table.setLocalFlags(slot, flags & ~(SlotFlag.destroyedHere | SlotFlag.inKernel));
  }

  #markOwn(slot: number, replaced: boolean): void {
    const { table } = this.#context;
    const { inKernel, seenInKernel, checksWindows, destroyedHere, needsRestore } = SlotFlag;
    const own = replaced || !(table.localFlags(slot) & inKernel) ? checksWindows : 0;
    changeFlags(
      table,
      slot,
      inKernel | seenInKernel | own,
      destroyedHere | (replaced ? needsRestore : 0),
    );
  }
}
