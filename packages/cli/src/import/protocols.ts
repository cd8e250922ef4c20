import { readFileSync } from 'node:fs';
import { PROTOCOL_NUMBERS } from '@raftwall/daemon/config';

/** A protocol that a filter names. */
export interface NamedProtocol {
  /** raftwall's name for it, or else its number. */
  readonly value: string | number;
  /** Whether conntrackd knows this spelling. It skips the others with a warning. */
  readonly isExact: boolean;
}

/** For machines without /etc/protocols. */
const commonProtocols = `icmp 1 ICMP\nigmp 2 IGMP\ntcp 6 TCP\nudp 17 UDP\ndccp 33 DCCP\ngre 47 GRE\nesp 50\nah 51
ipv6-icmp 58 IPv6-ICMP\nospf 89\nvrrp 112 VRRP\nsctp 132 SCTP\nudplite 136 UDPLite`;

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
