import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { SlotFlag } from '../../flows/local-flag.ts';
import { hasUnacknowledgedData, isOpenTcp } from '../../flows/tcp-tracking.ts';
import type { NodeContext } from '../../log/node-context.ts';
import type { Capture } from '../capture/capture.ts';
import type { Applier } from '../inject/applier.ts';
import { expiringSeconds } from './forwarded-flows.ts';
import type { Forwarders } from './forwarders.ts';

export interface UnseenPacketsDependencies extends Pick<NodeContext, 'table' | 'consensus'> {
  readonly capture: Capture;
  readonly applier: Applier;
  readonly forwarders: Forwarders;
}

/** Between an entry and its row, which are renewed one after the other. */
const driftSecondsMax = 30;

/** Renews the active node's entries that would expire only because their packets pass other firewalls (ADR 16). */
export class UnseenPackets {
  readonly #dependencies: UnseenPacketsDependencies;
  #hasLostReporter = false;

  constructor(dependencies: UnseenPacketsDependencies) {
    this.#dependencies = dependencies;
  }

  beginDump(): void {
    const { consensus, forwarders } = this.#dependencies;
    const reachable = consensus.status().members.filter((it) => it.reachable);
    const lost = [...forwarders.members].filter((id) => !reachable.some((it) => it.id === id));
    for (const id of lost) forwarders.members.delete(id);
    this.#hasLostReporter = lost.length > 0;
  }

  /** A dump shows an entry that has a row. Sets `entry`'s timeout if it renews it. */
  inspect(slot: number, row: FlowFields, entry: FlowFields): void {
    const { table, capture, applier } = this.#dependencies;
    const seconds = applier.hold.rearmedSeconds(row);
    if (isOpenTcp(entry)) {
      if (!this.#isCutShort(slot, row, entry, seconds)) return;
      table.setLocalFlags(slot, table.localFlags(slot) | SlotFlag.keptIdle);
      applier.excuseWindows(entry);
    } else if (!this.#mayHaveMissedPacket(entry) || entry.timeoutSeconds >= seconds) return;
    applier.rearm(entry);
    entry.timeoutSeconds = seconds;
    capture.touch(entry);
  }

  /**
   * A kernel that sees one direction gives an idle connection five minutes, and does not always show why. So an entry expires only if no
   * packet has changed its timeout since it was last renewed.
   */
  #isCutShort(slot: number, row: FlowFields, entry: FlowFields, wholeSeconds: number): boolean {
    const { table } = this.#dependencies;
    if (Math.abs(row.timeoutSeconds - entry.timeoutSeconds) > driftSecondsMax) {
      table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.keptIdle);
    }
    if (entry.timeoutSeconds >= expiringSeconds) return false;
    const isUnused = (table.localFlags(slot) & SlotFlag.keptIdle) !== 0;
    return hasUnacknowledgedData(entry) || (!isUnused && wholeSeconds > 2 * expiringSeconds);
  }

  /** A standby reports a stream's packets with its next resync, so the last ones are lost with it. */
  #mayHaveMissedPacket({ protocol, status }: FlowFields): boolean {
    const isStream = protocol === Protocol.udp && (status & ConntrackStatus.assured) !== 0;
    return this.#hasLostReporter && isStream;
  }
}
