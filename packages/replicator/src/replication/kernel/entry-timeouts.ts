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

const { assured, seenReply, fixedTimeout } = ConntrackStatus;

/** The longest pause between two packets of a live connection: TCP keepalives come every two hours (RFC 9293, section 3.8.4), plus a margin. */
const quietSecondsMax = 10_800;

/** The kernel marks an answered UDP flow as ASSURED at the first packet after this time. */
const exchangeSeconds = 2;

/** Timeouts that differ by less than this may differ only by rounding. */
export const movedSecondsMin = 2;
/**
 * An established connection with less time left than this is about to expire. That happens to an idle connection if this kernel sees only
 * some of its packets, because the kernel then uses a timeout of minutes instead of days.
 */
export const expiringSeconds = 150;

/**
 * The protocols whose timeouts are so short that `extensionSeconds` is enough as their extension (see `EntryTimeouts`). Established TCP is
 * handled separately.
 */
const shortLived: ReadonlySet<number> = new Set([Protocol.tcp, Protocol.icmp, Protocol.icmpv6]);
const longLived: ReadonlySet<number> = new Set([Protocol.sctp, Protocol.dccp]);

/**
 * Extra time for the active node's entry of a flow whose packets may pass a standby. The standby reports such packets only at its next
 * resync, and the entry must last until then.
 */
export const graceSeconds = 15;

export type TimeoutOptions = Pick<
  ApplierOptions,
  'extensionSeconds' | 'tcpEstablishedSeconds' | 'udpStreamSeconds' | 'rearmedSecondsMin'
>;

/**
 * Computes the timeouts of kernel entries (rule K14). A *row* is a committed flow in the replicated table, and a *copy* is the kernel entry
 * that raftwall creates for a replicated flow. A standby sees no packets, so nothing renews its copies. Each copy therefore gets an
 * *extension*: extra time beyond the flow's own timeout. When the node begins to see the packets, its entries are *rearmed*: they get a
 * normal timeout again.
 */
export class EntryTimeouts {
  /**
   * How long the outage lasted, while stored flows are restored after a boot; otherwise null. No active node would report the expiry of
   * those flows, so they get no extension.
   */
  outageSeconds: number | null = null;
  /** The kernel's default timeouts, from its sysctls. An operator may change them at any time. */
  ofKernel: FlowTimeouts;
  readonly #options: TimeoutOptions;
  readonly #mayHaveOpened: (flow: FlowFields) => boolean;

  constructor(options: TimeoutOptions, mayHaveOpened: (flow: FlowFields) => boolean = () => false) {
    this.#mayHaveOpened = mayHaveOpened;
    this.#options = options;
    this.ofKernel = options;
  }

  /**
   * The timeout with which a standby injects the flow: at least the flow's remaining time, and long enough to last until a resync renews
   * the copy.
   */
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

  /**
   * The timeout for the copy of a closed connection that is not committed yet. The connection may never get a row, and then no committed
   * delete removes the copy, so the copy must expire by itself. The flow's timeout may still be that of an earlier closing state, so it is
   * limited to the kernel's timeout for the final state.
   */
  closedSeconds({ tcpState, timeoutSeconds }: FlowFields): number {
    const { tcpCloseSeconds = Infinity, tcpTimeWaitSeconds = Infinity } = this.ofKernel;
    return (
      1 +
      Math.min(timeoutSeconds, tcpState === TcpState.close ? tcpCloseSeconds : tcpTimeWaitSeconds)
    );
  }

  /**
   * The time that a flow on disk had left when it was stored. The renewals of an established connection are not logged, so such a
   * connection counts with its whole timeout.
   */
  storedSeconds(row: FlowFields): number {
    return isEstablishedTcp(row) ? this.ofKernel.tcpEstablishedSeconds : this.ownSeconds(row);
  }

  /**
   * The length of the flow's extension. It is at least three of the protocol's own timeouts, so that a timeout that a packet has set never
   * looks like an extension.
   */
  #lengthOf({ protocol }: FlowFields): number {
    const { udpStreamSeconds, genericSeconds = 0 } = this.ofKernel;
    const own = protocol === Protocol.udp ? udpStreamSeconds : genericSeconds;
    return Math.max(this.#options.extensionSeconds, shortLived.has(protocol) ? 0 : 3 * own);
  }

  /**
   * Whether a standby has to renew the entry's timeout. It has to if half of the extension has run out, if a packet has replaced the
   * extension by a normal timeout, or if the row has more time left than the entry.
   */
  isDue(row: FlowFields, entry: FlowFields): boolean {
    if (isClosedTcp(entry)) return outlives(row, entry.timeoutSeconds);
    const wanted = Math.min(this.timeoutSeconds(row), this.#lengthOf(row));
    const own = isEstablishedTcp(row) ? 0 : leftSeconds(row);
    return isTimed(entry) && entry.timeoutSeconds < Math.max(wanted / 2, own);
  }

  /**
   * Whether a new MASTER's entry may expire before the flow's next packet. The entry was written some time ago, and the packets that would
   * have renewed it have passed another firewall since.
   */
  hasAgedTimeout(row: FlowFields, entry: FlowFields): boolean {
    // The entry is still in SYN_RECV with its short timeout, but the handshake may have ended through the former MASTER. Its end may have
    // been committed only after this node got the VIP.
    if (isHalfOpenTcp(entry)) return isEstablishedTcp(row) || this.mayBeEstablished(row);
    if (!isTimed(entry) || this.isFixed(entry)) return false;
    if (!isEstablishedTcp(row) || !isEstablishedTcp(entry))
      return isRenewedElsewhere(row, entry.timeoutSeconds);
    // The kernel shortens the timeout while data is unacknowledged. An entry that checks no TCP windows is a copy, so the acknowledgement
    // has passed another firewall, and the short timeout is wrong.
    if (hasUnacknowledgedData(entry)) return !checksWindows(entry);
    const whole = this.ofKernel.tcpEstablishedSeconds - movedSecondsMin;
    return entry.timeoutSeconds < Math.min(whole, quietSecondsMax);
  }

  /**
   * Whether a flow in SYN_RECV may really be established. A flow in the mode `sync` is copied and committed in SYN_RECV, and the news of
   * the client's ACK may have been lost with the firewall that saw it. The next packet completes the handshake here. Until then the entry
   * is not ASSURED, so a full kernel evicts it.
   */
  mayBeEstablished(flow: FlowFields): boolean {
    return isHalfOpenTcp(flow) && this.#mayHaveOpened(flow);
  }

  /** Whether the entry has a fixed timeout, which the kernel does not let netlink change. */
  isFixed(entry: FlowFields): boolean {
    return (entry.status & fixedTimeout) !== 0;
  }

  /** The timeout for a rearmed entry: the flow's remaining time, but at least `rearmedSecondsMin` unless the flow is closing. */
  rearmedSeconds(flow: FlowFields, mayBeEstablished = this.mayBeEstablished(flow)): number {
    const { tcpEstablishedSeconds, udpStreamSeconds } = this.ofKernel;
    if (isEstablishedTcp(flow)) return tcpEstablishedSeconds;
    if (mayBeEstablished) return Math.min(tcpEstablishedSeconds, quietSecondsMax);
    if (flow.protocol !== Protocol.tcp && !isTimed(flow)) return udpStreamSeconds;
    // The row's timeout is from the former active node's last dump. Packets may have renewed the flow since.
    if (flow.protocol === Protocol.udp && flow.status & assured)
      return Math.max(leftSeconds(flow), udpStreamSeconds);
    const isClosing = flow.protocol === Protocol.tcp && tcpClosingStates.has(flow.tcpState);
    return Math.max(leftSeconds(flow), isClosing ? 1 : this.#options.rearmedSecondsMin);
  }

  /**
   * The timeout with which this entry is rearmed. A UDP flow with one short exchange, such as a DNS query, has had no packet since, or it
   * would be ASSURED. So its copy has run down together with the flow, and gets only the time that is left. With a new timeout for all
   * such flows at once, a small pool would run out of NAT ports.
   */
  rearmedEntrySeconds(flow: FlowFields, entry: FlowFields): number {
    const seconds = this.rearmedSeconds(flow);
    const isOneExchange =
      flow.protocol === Protocol.udp &&
      ((flow.status | entry.status) & (seenReply | assured)) === seenReply;
    if (!isOneExchange || !this.isExtended(entry)) return seconds;
    const leftOfCopy = entry.timeoutSeconds - this.#lengthOf(flow) + exchangeSeconds;
    return Math.min(seconds, Math.max(1, leftOfCopy));
  }

  /** The time that the flow has left without an extension, from its row. If the row has no valid timeout, `rearmedSeconds` is used. */
  ownSeconds(row: FlowFields): number {
    return isTimed(row) ? row.timeoutSeconds : this.rearmedSeconds(row);
  }

  /**
   * Whether the entry still has a standby's extension, because no packet has reset its timeout. An extension is renewed at half its length,
   * so it always shows as a long timeout. A long timeout that packets have set may be mistaken for an extension. That does little harm: the
   * entry then gets the row's timeout, which is about as long.
   */
  hasExtension(row: FlowFields, entry: FlowFields): boolean {
    if (!isTimed(entry) || this.isFixed(entry)) return false;
    if (isEstablishedTcp(entry)) return this.#isExtendedConnection(entry);
    if (isEstablishedTcp(row)) return false;
    // No extension lasts twice `extensionSeconds`. This entry was rearmed as a connection that may be established (see `hasAgedTimeout`).
    if (isHalfOpenTcp(entry) && entry.timeoutSeconds > 2 * this.#options.extensionSeconds)
      return false;
    return this.isExtended(entry) && entry.timeoutSeconds > this.rearmedSeconds(row);
  }

  /**
   * Whether an established connection has an extension: it has more time left than the kernel's default. If packets have passed the entry,
   * such a long timeout comes from a timeout policy, and is no extension.
   */
  #isExtendedConnection(entry: FlowFields): boolean {
    return (
      entry.timeoutSeconds > this.ofKernel.tcpEstablishedSeconds &&
      entry.timeoutSeconds <= this.#options.extensionSeconds &&
      !hasTrackedPackets(entry)
    );
  }

  /**
   * Whether packets have given the entry more time than its protocol's default, as a timeout policy does. An entry with a helper does not
   * count, because the helper sets such a timeout on any firewall.
   */
  exceedsDefault(entry: FlowFields): boolean {
    if (!isTimed(entry) || entry.attributes & FlowAttribute.helper) return false;
    const { tcpEstablishedSeconds, udpStreamSeconds } = this.ofKernel;
    if (entry.protocol === Protocol.udp) return entry.timeoutSeconds > udpStreamSeconds;
    return (
      isOpenTcp(entry) && hasTrackedPackets(entry) && entry.timeoutSeconds > tcpEstablishedSeconds
    );
  }

  /**
   * Whether the entry has so much time left that it seems to have an extension. Always false for established TCP, whose timeout is long
   * anyway.
   */
  isExtended(entry: FlowFields): boolean {
    return !isEstablishedTcp(entry) && entry.timeoutSeconds > 0.4 * this.#lengthOf(entry);
  }

  /**
   * Whether the entry is left over from an earlier connection with the row's tuple: no packet has used the entry here, and it is closed or
   * has another NAT port. A stray entry counts too: one that the flow's own packet has made while this kernel lacked the flow (see
   * `isStray`).
   */
  isEarlierUse(entry: FlowFields, row: FlowFields): boolean {
    if (isStray(entry, row)) return true;
    if (!this.isUnused(entry) || isClosedTcp(row)) return false;
    return isClosedTcp(entry) || (!sameReply(entry, row) && isReplied(entry));
  }

  /**
   * The time since the entry's last packet, to a whole second; 0 if unknown. It is derived from the timeout, which each packet of an
   * established connection resets to its full length, unless data is unacknowledged.
   */
  idleMs(entry: FlowFields, roundsUp = false): number {
    const whole = this.#isExtendedConnection(entry)
      ? this.#options.extensionSeconds
      : this.ofKernel.tcpEstablishedSeconds;
    const isKnown = isOpenTcp(entry) && 2 * entry.timeoutSeconds > whole;
    return isKnown ? 1_000 * Math.max(0, whole - entry.timeoutSeconds - Number(!roundsUp)) : 0;
  }

  /** Whether a packet has passed this standby's entry. A packet replaces the extended timeout by the protocol's own, shorter one. */
  isRenewed(entry: FlowFields): boolean {
    return !isClosedTcp(entry) && entry.timeoutSeconds > 0 && !this.isExtended(entry);
  }

  /** Whether the entry shows no sign that a packet has passed it in this kernel. */
  isUnused(entry: FlowFields): boolean {
    if (isOffloaded(entry)) return false;
    return entry.attributes & FlowAttribute.tcp
      ? !hasTrackedPackets(entry)
      : this.isExtended(entry);
  }

  /**
   * Whether an SCTP or DCCP entry has far more time left than an extension gives. Only a packet can have set such a timeout, which can be
   * hours for these protocols.
   */
  outlastsExtension(entry: FlowFields): boolean {
    return longLived.has(entry.protocol) && entry.timeoutSeconds > 2 * this.#lengthOf(entry);
  }

  /** Whether the entry's timeout has to be committed, because it differs from the row's by more than a quarter. */
  hasMoved(row: FlowFields, entry: FlowFields): boolean {
    if (isEstablishedTcp(row) || isEstablishedTcp(entry) || !isTimed(entry)) return false;
    const moved = Math.abs(entry.timeoutSeconds - leftSeconds(row));
    return moved >= movedSecondsMin && 4 * moved > Math.max(entry.timeoutSeconds, leftSeconds(row));
  }
}

/**
 * Whether this DESTROY may come from the removal of an address, and not from the flow's end. The kernel then destroys the address's
 * masqueraded flows while they have time left, and long before VRRP reports a change.
 */
export function isSuspectDestroy(flow: FlowFields, portId: number): boolean {
  // A flow in a flowtable shows no timeout, but it never expires there.
  return portId === 0 && (leftSeconds(flow) > 0 || isOffloaded(flow)) && !isClosingTcp(flow);
}

/**
 * Whether packets through another firewall have renewed the flow: its row has more time left than this kernel's entry. This is judged only
 * for protocols without a close, such as UDP.
 */
export function isRenewedElsewhere(row: FlowFields, entrySeconds = 0): boolean {
  return (
    row.protocol !== Protocol.tcp &&
    !longLived.has(row.protocol) &&
    leftSeconds(row) - entrySeconds > movedSecondsMin
  );
}

/**
 * Whether a closed connection's row has more time left than its entry. The connection may then still be in use: a repeated FIN takes a
 * half-closed connection to TIME_WAIT, and in that state data still passes and renews the timeout.
 */
export function outlives(closedRow: FlowFields, entrySeconds = 0): boolean {
  return leftSeconds(closedRow) - entrySeconds > movedSecondsMin;
}

/** Whether the flow has the timeout of established TCP. Renewals of that timeout are not committed. */
export function isEstablishedTcp(flow: FlowFields): boolean {
  if (flow.protocol !== Protocol.tcp) return false;
  // The kernel reports neither state nor timeout of a flow in a flowtable. Only established connections get there.
  if (flow.attributes & FlowAttribute.tcp) return flow.tcpState === TcpState.established;
  return isOffloaded(flow);
}

/**
 * Whether the flow's remaining time is known. It is unknown in a flowtable: the row of such a flow still shows the timeout from before the
 * flow was offloaded.
 */
export function isTimed(flow: FlowFields): boolean {
  return (flow.attributes & FlowAttribute.timeout) !== 0 && !isOffloaded(flow);
}

function leftSeconds(flow: FlowFields): number {
  return isTimed(flow) ? flow.timeoutSeconds : 0;
}
