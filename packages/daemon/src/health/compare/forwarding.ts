import type { Profile } from './profile.ts';
import { sysctlName } from './sysctl-reader.ts';

/**
 * Why this firewall cannot forward what another one can; null if it can. Bridges, proxies and sites without IPv6 need no forwarding.
 *
 * @param devices The interfaces of its IPv4 VIPs.
 * @param active Of the last active node. A standby that routes, such as for containers, must not make the MASTER unready.
 */
export function forwardingLack(
  own: Profile,
  others: readonly Profile[],
  devices: readonly string[],
  active: Profile = own,
): string | null {
  // IPv4 follows the setting of the incoming interface, which ip_forward only overwrites. IPv6 follows that of `all`.
  const hasInterface = Object.entries(own.values).some(
    ([name, value]) => /^sysctl net\.ipv4\.conf\..*\.forwarding$/.test(name) && value !== '0',
  );
  const needed = [
    ...(hasInterface ? [] : ['net/ipv4/ip_forward']),
    ...devices.map((it) => `net/ipv4/conf/${it}/forwarding`),
    'net/ipv6/conf/all/forwarding',
  ];
  const name = needed
    .filter((path) => [own, active].some(({ routes }) => routes.includes(path.split('/')[1]!)))
    .map(sysctlName)
    .find(
      (it) => own.values[it] === '0' && others.some(({ values }) => (values[it] ?? '0') !== '0'),
    );
  return name === undefined ? null : `the kernel does not forward packets, because ${name} is 0`;
}
