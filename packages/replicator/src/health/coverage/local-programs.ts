import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { ProxySockets } from '../../base/ports.ts';
import type { Domain } from '../../replication/flows/domain.ts';

/** The flow ends at a program on this firewall, although its client has addressed another host or a VIP. */
export type ProgramReason = 'proxied' | 'ends-on-vip';

export interface LocalPrograms {
  readonly domain: Domain;
  readonly proxySockets?: ProxySockets | undefined;
}

/** DNS, NTP and DNS over TLS. Their clients simply ask again, and many sites redirect them to the firewall. */
const lookupPorts: ReadonlySet<number> = new Set([53, 123, 853]);
/** ssh and BGP. */
const controlPorts: ReadonlySet<number> = new Set([22, 179]);
/** So many other connections to the VIPs may be an operator's. One browser opens six. */
export const operatorConnectionsMax = 6;

export function programReason(
  entry: FlowFields,
  { domain, proxySockets }: LocalPrograms,
): ProgramReason | null {
  if (domain.isForwarded(entry)) return proxySockets?.has(entry) ? 'proxied' : null;
  if (domain.isRedirected(entry)) return 'proxied';
  return domain.isServedOnVip(entry) ? 'ends-on-vip' : null;
}

/** Whether the flow is the site's, and not the firewall's own. UDP to a VIP is mostly a tunnel, whose inner flows count by themselves. */
export function isSession(entry: FlowFields, programs: LocalPrograms): boolean {
  const reason = programReason(entry, programs);
  if (reason === null) return programs.domain.isForwarded(entry);
  const ports = [entry.originalL4 & 0xffff, entry.replyL4 >>> 16];
  const isTcp = entry.protocol === Protocol.tcp;
  if (ports.some((it) => lookupPorts.has(it))) return false;
  if (reason === 'proxied') return isTcp || (entry.status & ConntrackStatus.assured) !== 0;
  return isTcp && !ports.some((it) => controlPorts.has(it));
}
