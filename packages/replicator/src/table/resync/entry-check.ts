import { FlowAttribute, type FlowFields, FlowRecord, type FlowTable } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { flowDifference } from '../../flows/flow-difference.ts';
import { sameReply } from '../../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../../flows/flow-progress.ts';
import { SlotFlag } from '../../flows/local-flag.ts';
import { isStray } from '../../flows/stray-entry.ts';
import {
  checksWindows,
  hasTrackedPackets,
  hasUnacknowledgedData,
  isClosedTcp,
  isOpenTcp,
} from '../../flows/tcp-tracking.ts';
import { isEstablishedTcp } from '../../path/hold.ts';
import type { Capture } from '../capture/capture.ts';
import type { Applier } from '../inject/applier.ts';
import type { ForwardedFlows } from '../relay/forwarded-flows.ts';
import type { UnseenPackets } from '../relay/unseen-packets.ts';
import { DifferenceKind, type DifferenceList } from './difference-list.ts';

/**
 * The authoritative side.
 * - `kernel`: this node is active, and the dump's differences are proposed to the log.
 * - `table`: this node is a standby, the kernel is repaired.
 * - `none`: neither is repaired; the local flags are brought up to date and differences are counted.
 */
export type Truth = 'kernel' | 'table' | 'none';

/**
 * The extended timeouts that are still to be reset in a former standby's kernel: `all`, or the `rest` after a complete resync, since a flow
 * may have begun to close while its timeout was set.
 */
export type Holds = 'all' | 'rest' | 'none';

export interface CheckPlan {
  readonly truth: Truth;
  /** The extended timeouts that this resync resets. */
  readonly holds: Holds;
  /** Packets pass this kernel and the active node's, or this active node's and others. */
  readonly isShared: boolean;
  /** Collects the differences; null if the caller needs no list. */
  readonly found: DifferenceList | null;
}

export interface EntryCheckDependencies {
  readonly table: Pick<FlowTable, 'read' | 'localFlags' | 'setLocalFlags'>;
  readonly capture: Capture;
  readonly applier: Applier;
  readonly forwarded: ForwardedFlows;
  readonly unseen: UnseenPackets;
}

/** Compares one dumped entry with its row, and repairs the side that is not authoritative: attributes, timeouts and TCP windows. */
export class EntryCheck {
  readonly #plan: CheckPlan;
  readonly #dependencies: EntryCheckDependencies;
  readonly #row = new FlowRecord();
  differences = 0;
  /** Whether an entry was ahead of its row. */
  hasAhead = false;

  constructor(plan: CheckPlan, dependencies: EntryCheckDependencies) {
    this.#plan = plan;
    this.#dependencies = dependencies;
  }

  /** @param isOutdated whether the flow has changed since the dump began */
  run(slot: number, entry: FlowFields, nowMs: number, isOutdated: boolean): void {
    const { table, applier } = this.#dependencies;
    table.read(slot, this.#row, nowMs);
    const isExcused = (table.localFlags(slot) & SlotFlag.windowsExcused) !== 0;
    if (this.#followsOthers && !isExcused && checksWindows(entry) && !this.#isSuccessor(entry))
      applier.excuseWindows(entry);
    if (!isOutdated) this.#compare(slot, entry);
    else if (this.#isSuccessor(entry)) this.#noteMissing(slot, SlotFlag.uninspected);
    // A stray entry's own event must not hide it. A recent SYN may begin the tuple's next connection.
    else if (
      this.#plan.truth === 'none' &&
      stageOf(entry) !== TcpState.synSent &&
      isStray(entry, this.#row)
    )
      this.#noteMissing(slot);
    const isStale = this.#plan.truth === 'table' && !this.#plan.isShared;
    if (isStale && hasTrackedPackets(entry)) applier.recreate(slot);
    else if (this.#plan.holds === 'all') this.#thaw(entry);
  }

  /** The tuple's next connection, whose events were lost. Until it is shared, only its window check distinguishes it from a stale copy. */
  #isSuccessor(entry: FlowFields): boolean {
    if (!this.isRelaying || !isOpenTcp(entry)) return false;
    return !sameReply(this.#row, entry) || isClosingTcp(this.#row);
  }

  /** The VIPs may have come back before the entry was created again. Then its mark of unacknowledged data would never clear. */
  #thaw(entry: FlowFields): void {
    if (!isEstablishedTcp(entry) || checksWindows(entry) || !hasUnacknowledgedData(entry)) return;
    this.#dependencies.applier.excuseWindows(entry);
    this.#dependencies.applier.rearm(entry);
  }

  /** Other firewalls may be forwarding the packets, so this kernel's TCP windows go stale. */
  get #followsOthers(): boolean {
    const { truth, holds } = this.#plan;
    return truth === 'table' || (truth === 'none' && holds !== 'none');
  }

  get isRelaying(): boolean {
    return this.#plan.truth === 'table' && this.#plan.isShared;
  }

  #compare(slot: number, entry: FlowFields): void {
    const { capture, applier, unseen } = this.#dependencies;
    const { truth, holds } = this.#plan;
    const isAhead = this.isRelaying && this.#dependencies.forwarded.inspect(slot, this.#row, entry);
    this.hasAhead ||= isAhead;
    if (isAhead) return;
    if (truth === 'kernel' && this.#plan.isShared) unseen.inspect(slot, this.#row, entry);
    const isSameFlow = sameReply(this.#row, entry);
    const differs = isSameFlow ? flowDifference(truth, this.#row, entry) : FlowAttribute.reply;
    if (holds !== 'none') this.#endHold(entry, holds);
    if (differs === 0) {
      this.#compareTimes(slot, entry);
      return;
    }
    this.differences += 1;
    this.#plan.found?.add(DifferenceKind.different, entry, differs);
    if (truth === 'kernel') capture.report(entry, differs !== FlowAttribute.reply);
    else if (truth === 'table') {
      if (differs === FlowAttribute.reply) applier.deleteKernelEntry(entry);
      applier.enqueue(slot);
    } else if (
      applier.hold.isEarlierUse(entry, this.#row) ||
      (!isSameFlow && applier.outlived.has(entry))
    ) {
      this.#noteMissing(slot);
    } else if (!isSameFlow && isOpenTcp(entry) && isOpenTcp(this.#row))
      this.#noteMissing(slot, SlotFlag.uninspected);
  }

  /** A promotion then replaces the entry, which would otherwise replace the row. */
  #noteMissing(slot: number, flag = 0): void {
    const { table } = this.#dependencies;
    table.setLocalFlags(slot, (table.localFlags(slot) & ~SlotFlag.inKernel) | flag);
  }

  /** Packets pass this node now. A flow gets its remaining timeout, and an established one its whole timeout. */
  #endHold(entry: FlowFields, holds: Holds): void {
    const { applier } = this.#dependencies;
    const isHeld = applier.hold.isHeld(this.#row, entry);
    const isWorn = holds === 'all' && applier.hold.isWorn(this.#row, entry);
    if (isHeld || isWorn) applier.rearm(entry);
    // An extended timeout shows nothing about the flow's packets.
    if (isHeld) entry.timeoutSeconds = applier.hold.ownSeconds(this.#row);
    else if (isWorn) entry.timeoutSeconds = applier.hold.rearmedSeconds(this.#row);
  }

  /** The active node logs timeouts that packets have renewed. A standby renews its extended timeouts. */
  #compareTimes(slot: number, entry: FlowFields): void {
    const { applier, capture } = this.#dependencies;
    if (this.#plan.truth === 'table') {
      // A closed tuple's next handshake may have begun since the dump, and a write would close it.
      const isInUse =
        this.isRelaying && (isClosedTcp(entry) || (isOpenTcp(entry) && hasTrackedPackets(entry)));
      if (!isInUse && applier.hold.isDue(this.#row, entry)) applier.restoreHold(slot, entry);
    } else if (this.#plan.truth === 'kernel' && entry.attributes & FlowAttribute.timeout) {
      if (applier.hold.hasMoved(this.#row, entry)) capture.touch(entry);
    }
  }
}
