import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { Capture } from '../capture/capture.ts';
import { noteKeptIdle, noteUsedAgain, RowFlag } from '../flows/row-flags.ts';
import { hasUnacknowledgedData, isOpenTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import {
  expiringSeconds,
  graceSeconds,
  isTimed,
  movedSecondsMin,
} from '../kernel/entry-timeouts.ts';
import type { Forwarders } from './forwarders.ts';

/**
 * A kernel entry and its row, the committed flow in the table, are renewed one after the other, so their timeouts may differ by this much.
 * A larger difference shows that a packet has changed the entry's timeout.
 */
const driftSecondsMax = 30;
/** The active node dumps its kernel again within this time. An entry with less time left could expire before that dump. */
const dumpSecondsMax = 25;

interface Context extends Pick<GroupContext, 'consensus' | 'table'> {
  readonly applier: Applier;
  readonly capture: Capture;
}

/** Renews the active node's entries that would expire only because their packets pass other firewalls (ADR 16). */
export class UnseenPackets {
  readonly #context: Context;
  readonly #hasLostReporter: boolean;

  /**
   * Each resync makes its own instance, and so checks whether a standby that forwards packets has become unreachable since the last resync.
   */
  constructor(context: Context, { members }: Forwarders) {
    const reachable = context.consensus.status().members.filter((it) => it.reachable);
    const lost = [...members].filter((id) => !reachable.some((it) => it.id === id));
    for (const id of lost) members.delete(id);
    this.#context = context;
    this.#hasLostReporter = lost.length > 0;
  }

  /** Checks a dumped entry that has a row. If the entry is to be renewed, `entry.timeoutSeconds` is set to its new timeout. */
  inspect(slot: number, row: FlowFields, entry: FlowFields): void {
    const { table, capture, applier } = this.#context;
    const seconds = applier.timeouts.rearmedSeconds(row);
    if (isOpenTcp(entry)) {
      if (!this.#hasShortenedTimeout(slot, row, entry, seconds)) return;
      noteKeptIdle(table, slot);
      applier.note('movedAway', slot);
    } else if (entry.protocol !== Protocol.udp || !(entry.status & ConntrackStatus.assured)) return;
    // A standby reports a UDP stream's packets only at its next resync. If a forwarding standby has become unreachable, such a report may
    // never come, so the stream's entry gets its whole timeout again.
    else if (!this.#hasLostReporter || entry.timeoutSeconds >= seconds) {
      this.#awaitReport(slot, row, entry);
      return;
    }
    applier.note('movedHere', slot);
    entry.timeoutSeconds = seconds;
    capture.touch(entry);
  }

  /**
   * Whether an established connection is about to expire too early. A kernel that sees only one direction gives an idle connection five
   * minutes instead of days, and the entry's flags do not always show that. So every such entry is renewed once, and expires only if no
   * packet has changed its timeout since.
   */
  #hasShortenedTimeout(
    slot: number,
    row: FlowFields,
    entry: FlowFields,
    wholeSeconds: number,
  ): boolean {
    const { table } = this.#context;
    if (Math.abs(row.timeoutSeconds - entry.timeoutSeconds) > driftSecondsMax) {
      noteUsedAgain(table, slot);
    }
    if (entry.timeoutSeconds >= expiringSeconds) return false;
    const isUnused = (table.localFlags(slot) & RowFlag.keptIdle) !== 0;
    return hasUnacknowledgedData(entry) || (!isUnused && wholeSeconds > 2 * expiringSeconds);
  }

  /**
   * A UDP stream's packet may pass a standby just before the entry expires here. The stream's NAT port must stay taken until that standby's
   * next resync reports the packet. So the entry gets `graceSeconds` more, once after each packet.
   */
  #awaitReport(slot: number, row: FlowFields, entry: FlowFields): void {
    const { table, capture, applier } = this.#context;
    if (Math.abs(row.timeoutSeconds - entry.timeoutSeconds) > 2 * movedSecondsMin)
      noteUsedAgain(table, slot);
    const isDue =
      entry.status & ConntrackStatus.sourceNat &&
      isTimed(entry) &&
      entry.timeoutSeconds < dumpSecondsMax;
    if (!isDue || table.localFlags(slot) & RowFlag.keptIdle) return;
    noteKeptIdle(table, slot);
    applier.note('expiring', slot);
    entry.timeoutSeconds += graceSeconds;
    capture.touch(entry);
  }
}
