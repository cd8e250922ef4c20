import { existsSync, readFileSync } from 'node:fs';
import { withNamespace } from '../socket/namespace.ts';

const [IPV4, IPV6] = ['/proc/thread-self/net/snmp', '/proc/thread-self/net/snmp6'];

/** The packets that the kernel has routed, IPv4 and IPv6 together. Bridged packets are not counted. */
export function forwardedPackets(namespace?: string): number {
  return withNamespace(namespace, () => {
    const [names = [], values = []] = readFileSync(IPV4, 'latin1')
      .split('\n', 2)
      .map((line) => line.split(' '));
    const ipv6 = existsSync(IPV6) ? readFileSync(IPV6, 'latin1') : '';
    const forwarded6 = /^Ip6OutForwDatagrams\s+(\d+)/m.exec(ipv6)?.[1];
    return Number(values[names.indexOf('ForwDatagrams')] ?? 0) + Number(forwarded6 ?? 0);
  });
}
