import { existsSync, readFileSync } from 'node:fs';
import { withNamespace } from '../socket/namespace.ts';

const [IPV4, IPV6] = ['/proc/thread-self/net/snmp', '/proc/thread-self/net/snmp6'];

/** The packets that the kernel has routed, IPv4 and IPv6 together. Bridged packets are not counted. */
export function forwardedPackets(namespace?: string): number {
  return readCounters(namespace)('ForwDatagrams', 'Ip6OutForwDatagrams');
}

/** Whether the kernel has ever routed a packet of this IP version. */
export function hasRouted(version: 4 | 6): boolean {
  const sum = readCounters();
  return (version === 4 ? sum('ForwDatagrams', 'none') : sum('none', 'Ip6OutForwDatagrams')) > 0;
}

/** The IP packets that the kernel has received and not delivered to a local protocol: it has forwarded or dropped them. */
export function undeliveredPackets(namespace?: string): number {
  const sum = readCounters(namespace);
  return sum('InReceives', 'Ip6InReceives') - sum('InDelivers', 'Ip6InDelivers');
}

function readCounters(namespace?: string): (ipv4: string, ipv6: string) => number {
  return withNamespace(namespace, () => {
    const [names = [], values = []] = readFileSync(IPV4, 'utf8')
      .split('\n', 2)
      .map((line) => line.split(' '));
    const text6 = existsSync(IPV6) ? readFileSync(IPV6, 'utf8') : '';
    return (ipv4, ipv6) => {
      const value6 = new RegExp(`^${ipv6}\\s+(\\d+)`, 'm').exec(text6)?.[1];
      return Number(values[names.indexOf(ipv4)] ?? 0) + Number(value6 ?? 0);
    };
  });
}
