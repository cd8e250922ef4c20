import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState, tcpClosingStates } from '@raftwall/netlink/constants';
import type { ApplierOptions } from '../../base/options.ts';
import type { FlowTimeouts } from '../../base/ports.ts';
import { sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { isOffloaded } from '../flows/offload.ts';
import { isStray } from '../flows/stray-entry.ts';
import {
  checksWindows,
  hasTrackedPackets,
  hasUnacknowledgedData,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
  isReplied,
} from '../flows/tcp-tracking.ts';

const { assured, fixedTimeout } = ConntrackStatus;

/** Longest pause between two packets of a connection that lives: keepalives come every two hours (RFC 9293, section 3.8.4), with some to spare. */
const quietSecondsMax = 10_800;

/** Less than this may come from rounding. */
export const movedSecondsMin = 2;
/** An established connection with less left is about to expire: it is idle, and the kernel has seen only a part of it. */
export const expiringSeconds = 150;

/** Apart from established TCP, whose extension is a minimum and is not added. */
const shortLived: ReadonlySet<number> = new Set([Protocol.tcp, Protocol.icmp, Protocol.icmpv6]);
const longLived: ReadonlySet<number> = new Set([Protocol.sctp, Protocol.dccp]);

/** A standby reports a renewed timeout only with its next resync. */
export const graceSeconds = 15;

export type TimeoutOptions = Pick<
  ApplierOptions,
  'extensionSeconds' | 'tcpEstablishedSeconds' | 'udpStreamSeconds' | 'rearmedSecondsMin'
>;

/**
 * Rule K14: how long a standby, which sees no packets of a flow, keeps it in its kernel, and what is left of that when the
 * node becomes the one that sees them.
 */
export class EntryTimeouts {
  /** Set while stored flows are restored. No active node would report their expiry, so they get no extended timeout. */
  outageSeconds: number | null = null;
  /** The kernel's, which an operator may change. */
  ofKernel: FlowTimeouts;
  readonly #options: TimeoutOptions;
  readonly #mayHaveOpened: (flow: FlowFields) => boolean;

  constructor(options: TimeoutOptions, mayHaveOpened: (flow: FlowFields) => boolean = () => false) {
    this.#mayHaveOpened = mayHaveOpened;
    this.#options = options;
    this.ofKernel = options;
  }

  /** Timeout with which a standby injects the flow: at least what it has left, and long enough for a resync to renew it. */
  timeoutSeconds(flow: FlowFields): number {
    const { tcpEstablishedSeconds } = this.ofKernel;
    if (this.outageSeconds !== null) {
      const establishedSeconds = tcpEstablishedSeconds - this.outageSeconds;
      return Math.max(1, isEstablishedTcp(flow) ? establishedSeconds : flow.timeoutSeconds);
    }
    if (isEstablishedTcp(flow))
      return Math.max(tcpEstablishedSeconds, this.#options.extensionSeconds);
    return leftSeconds(flow) + this.#lengthOf(flow);
  }

  /** The entry of a closed record expires by itself, because it may never get a row. The record has the longest timeout of all closing states. */
  closedSeconds({ tcpState, timeoutSeconds }: FlowFields): number {
    const { tcpCloseSeconds = Infinity, tcpTimeWaitSeconds = Infinity } = this.ofKernel;
    return (
      1 +
      Math.min(timeoutSeconds, tcpState === TcpState.close ? tcpCloseSeconds : tcpTimeWaitSeconds)
    );
  }

  /** What a stored flow had left. Packets renew an established connection without an entry in the log. */
  storedSeconds(row: FlowFields): number {
    return isEstablishedTcp(row) ? this.ofKernel.tcpEstablishedSeconds : this.ownSeconds(row);
  }

  /** At least three of the protocol's own timeouts, so that a timeout that a packet has set never looks like an extension. */
  #lengthOf({ protocol }: FlowFields): number {
    const { udpStreamSeconds, genericSeconds = 0 } = this.ofKernel;
    const own = protocol === Protocol.udp ? udpStreamSeconds : genericSeconds;
    return Math.max(this.#options.extensionSeconds, shortLived.has(protocol) ? 0 : 3 * own);
  }

  /** An extension that ran down, or was undone by a packet, is due to be restored. */
  isDue(row: FlowFields, entry: FlowFields): boolean {
    if (isClosedTcp(entry)) return outlives(row, entry.timeoutSeconds);
    const wanted = Math.min(this.timeoutSeconds(row), this.#lengthOf(row));
    const own = isEstablishedTcp(row) ? 0 : leftSeconds(row);
    return isTimed(entry) && entry.timeoutSeconds < Math.max(wanted / 2, own);
  }

  /**
   * Whether a flow has less left in a kernel that has begun to see its packets than it may need until the next one.
   * Its entry was written some time ago, and packets went through another kernel since.
   */
  hasAgedTimeout(row: FlowFields, entry: FlowFields): boolean {
    // The end of the handshake may have been committed after the VIP came.
    if (isHalfOpenTcp(entry)) return isEstablishedTcp(row) || this.mayBeEstablished(row);
    if (!isTimed(entry) || this.isFixed(entry)) return false;
    if (!isEstablishedTcp(row) || !isEstablishedTcp(entry))
      return isRenewedElsewhere(row, entry.timeoutSeconds);
    // In a copy, the acknowledgement has passed another firewall.
    if (hasUnacknowledgedData(entry)) return !checksWindows(entry);
    const whole = this.ofKernel.tcpEstablishedSeconds - movedSecondsMin;
    return entry.timeoutSeconds < Math.min(whole, quietSecondsMax);
  }

  /**
   * A flow in mode `sync` is committed in SYN_RECV, an early copy is made in it, and the client's ACK may have been lost with the firewall that saw it. The next packet
   * completes the handshake here. Until then the entry is not ASSURED, so a full kernel evicts it.
   */
  mayBeEstablished(flow: FlowFields): boolean {
    return isHalfOpenTcp(flow) && this.#mayHaveOpened(flow);
  }

  /** The kernel lets nobody change the life of this entry. */
  isFixed(entry: FlowFields): boolean {
    return (entry.status & fixedTimeout) !== 0;
  }

  /** Timeout of a flow on the node that sees its packets: what it has left, with some grace unless it is closing. */
  rearmedSeconds(flow: FlowFields, mayBeEstablished = this.mayBeEstablished(flow)): number {
    const { tcpEstablishedSeconds, udpStreamSeconds } = this.ofKernel;
    if (isEstablishedTcp(flow)) return tcpEstablishedSeconds;
    if (mayBeEstablished) return Math.min(tcpEstablishedSeconds, quietSecondsMax);
    if (flow.protocol !== Protocol.tcp && !isTimed(flow)) return udpStreamSeconds;
    // What is left is as of the last dump of the former active node: packets may have come since, and renewed it.
    if (flow.protocol === Protocol.udp && flow.status & assured)
      return Math.max(leftSeconds(flow), udpStreamSeconds);
    const isClosing = flow.protocol === Protocol.tcp && tcpClosingStates.has(flow.tcpState);
    return Math.max(leftSeconds(flow), isClosing ? 1 : this.#options.rearmedSecondsMin);
  }

  /** What a flow has left without its extension, as its row says; without a word of that, what it is given. */
  ownSeconds(row: FlowFields): number {
    return isTimed(row) ? row.timeoutSeconds : this.rearmedSeconds(row);
  }

  /**
   * Whether a kernel still gives the flow an extension: no packet has renewed its timeout since. Extensions are renewed at half their
   * length; a timeout of the kernel's own that is as long is hardly shortened, since the row's is about as long.
   */
  hasExtension(row: FlowFields, entry: FlowFields): boolean {
    if (!isTimed(entry) || this.isFixed(entry)) return false;
    if (isEstablishedTcp(entry)) return this.#isExtendedConnection(entry);
    if (isEstablishedTcp(row)) return false;
    // No extension is that long: the entry got it because its timeout had aged.
    if (isHalfOpenTcp(entry) && entry.timeoutSeconds > 2 * this.#options.extensionSeconds)
      return false;
    return this.isExtended(entry) && entry.timeoutSeconds > this.rearmedSeconds(row);
  }

  /** Whether an established connection has more left than the kernel gives it. After a packet, a timeout policy explains that. */
  #isExtendedConnection(entry: FlowFields): boolean {
    return (
      entry.timeoutSeconds > this.ofKernel.tcpEstablishedSeconds &&
      entry.timeoutSeconds <= this.#options.extensionSeconds &&
      !hasTrackedPackets(entry)
    );
  }

  /** Whether packets have given the entry more time than its protocol's default. A helper does that on any firewall. */
  exceedsDefault(entry: FlowFields): boolean {
    if (!isTimed(entry) || entry.attributes & FlowAttribute.helper) return false;
    const { tcpEstablishedSeconds, udpStreamSeconds } = this.ofKernel;
    if (entry.protocol === Protocol.udp) return entry.timeoutSeconds > udpStreamSeconds;
    return (
      isOpenTcp(entry) && hasTrackedPackets(entry) && entry.timeoutSeconds > tcpEstablishedSeconds
    );
  }

  /** Whether an entry other than established TCP has as much left as an extension always has. */
  isExtended(entry: FlowFields): boolean {
    return !isEstablishedTcp(entry) && entry.timeoutSeconds > 0.4 * this.#lengthOf(entry);
  }

  /** Whether the entry is of an earlier use of the row's tuple, and no packets use it: it is closed, or has another NAT port. A stray entry counts too. */
  isEarlierUse(entry: FlowFields, row: FlowFields): boolean {
    if (isStray(entry, row)) return true;
    if (!this.isUnused(entry) || isClosedTcp(row)) return false;
    return isClosedTcp(entry) || (!sameReply(entry, row) && isReplied(entry));
  }

  /** The time since the entry's last packet, in whole seconds. A packet gives an established connection its whole timeout, unless data is unacknowledged. */
  idleMs(entry: FlowFields, roundsUp = false): number {
    const whole = this.#isExtendedConnection(entry)
      ? this.#options.extensionSeconds
      : this.ofKernel.tcpEstablishedSeconds;
    const isKnown = isOpenTcp(entry) && 2 * entry.timeoutSeconds > whole;
    return isKnown ? 1_000 * Math.max(0, whole - entry.timeoutSeconds - Number(!roundsUp)) : 0;
  }

  /** A packet replaces a standby's extended timeout by the protocol's own. */
  isRenewed(entry: FlowFields): boolean {
    return !isClosedTcp(entry) && entry.timeoutSeconds > 0 && !this.isExtended(entry);
  }

  /** Whether the entry shows no packets. */
  isUnused(entry: FlowFields): boolean {
    if (isOffloaded(entry)) return false;
    return entry.attributes & FlowAttribute.tcp
      ? !hasTrackedPackets(entry)
      : this.isExtended(entry);
  }

  /** Whether the entry of an expired flow has more left than its extension, as after a packet of a protocol with a timeout of hours. */
  outlastsExtension(entry: FlowFields): boolean {
    return longLived.has(entry.protocol) && entry.timeoutSeconds > 2 * this.#lengthOf(entry);
  }

  /** Whether the flow's end has moved so far that the others must know: by more than a quarter of its timeout. */
  hasMoved(row: FlowFields, entry: FlowFields): boolean {
    if (isEstablishedTcp(row) || isEstablishedTcp(entry) || !isTimed(entry)) return false;
    const moved = Math.abs(entry.timeoutSeconds - leftSeconds(row));
    return moved >= movedSecondsMin && 4 * moved > Math.max(entry.timeoutSeconds, leftSeconds(row));
  }
}

/** When an address goes, the kernel destroys its masqueraded flows, with time left and long before VRRP reports it. This may be such a DESTROY. */
export function isSuspectDestroy(flow: FlowFields, portId: number): boolean {
  // No flow ends by itself in a flowtable.
  return portId === 0 && (leftSeconds(flow) > 0 || isOffloaded(flow)) && !isClosingTcp(flow);
}

/** Whether the row outlasts this kernel's entry. In a protocol without a close, only packets through another firewall explain that. */
export function isRenewedElsewhere(row: FlowFields, entrySeconds = 0): boolean {
  return (
    row.protocol !== Protocol.tcp &&
    !longLived.has(row.protocol) &&
    leftSeconds(row) - entrySeconds > movedSecondsMin
  );
}

/** A repeated FIN takes a half-closed connection to TIME_WAIT, where its data still passes. Its row then outlives a standby's entry. */
export function outlives(closedRow: FlowFields, entrySeconds = 0): boolean {
  return leftSeconds(closedRow) - entrySeconds > movedSecondsMin;
}

/** Whether the flow has the timeout of established TCP. Its renewals are not committed. */
export function isEstablishedTcp(flow: FlowFields): boolean {
  if (flow.protocol !== Protocol.tcp) return false;
  // The kernel tells neither state nor timeout of a flow in a flowtable; only established ones get there.
  if (flow.attributes & FlowAttribute.tcp) return flow.tcpState === TcpState.established;
  return isOffloaded(flow);
}

/** Whether it is known how long the flow has left: of one that went into a flowtable, a row still has what it had before. */
export function isTimed(flow: FlowFields): boolean {
  return (flow.attributes & FlowAttribute.timeout) !== 0 && !isOffloaded(flow);
}

function leftSeconds(flow: FlowFields): number {
  return isTimed(flow) ? flow.timeoutSeconds : 0;
}
