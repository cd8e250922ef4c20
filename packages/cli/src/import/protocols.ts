import { readFileSync } from 'node:fs';
import { PROTOCOL_NUMBERS, Protocol } from '@raftwall/netlink/constants';

/** A protocol that a filter names. */
export interface NamedProtocol {
  /** raftwall's name for it, or else its number. */
  readonly value: string | number;
  /** Whether conntrackd knows this spelling. It skips the others with a warning. */
  readonly isExact: boolean;
}

/** For machines without /etc/protocols. */
const commonProtocols = `icmp ${Protocol.icmp} ICMP
igmp 2 IGMP
tcp ${Protocol.tcp} TCP
udp ${Protocol.udp} UDP
dccp ${Protocol.dccp} DCCP
gre ${Protocol.gre} GRE
esp ${Protocol.esp}
ah ${Protocol.ah}
ipv6-icmp ${Protocol.icmpv6} IPv6-ICMP
ospf 89
vrrp 112 VRRP
sctp ${Protocol.sctp} SCTP
udplite ${Protocol.udpLite} UDPLite`;

/** Looks names up in /etc/protocols, as conntrackd does. The result is null for an unknown name. */
export function protocolLookup(): (name: string) => NamedProtocol | null {
  const exact = new Map<string, number>();
  const own = Object.entries<number>(PROTOCOL_NUMBERS);
  const loose = new Map(own);
  for (const line of protocolsText().split('\n')) {
    const [name = '', number, ...aliases] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (!(Number(number) <= 255)) continue;
    for (const it of [name, ...aliases]) {
      exact.set(it, Number(number));
      loose.set(it.toLowerCase(), Number(number));
    }
  }
  return (name) => {
    const number = exact.get(name) ?? loose.get(name.toLowerCase());
    if (number === undefined) return null;
    return { value: own.find(([, it]) => it === number)?.[0] ?? number, isExact: exact.has(name) };
  };
}

function protocolsText(): string {
  try {
    return readFileSync('/etc/protocols', 'utf8');
  } catch {
    return commonProtocols;
  }
}
