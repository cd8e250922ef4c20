import { firewallAddresses } from '../address-plan.ts';
import type { Namespace } from '../namespace.ts';
import { startBird } from './routing-daemon.ts';

/** One side of a routed site. */
export interface Side {
  readonly link: 'left' | 'right';
  readonly as: number;
  readonly loopback: string;
  /** What the router announces, and the addresses of the host behind it: IPv4, then IPv6. */
  readonly prefixes: readonly [string, string];
  readonly host: readonly [string, string];
  /** A mask of `fib_multipath_hash_fields`. Routers with different ones hash independently. */
  readonly hashFields: number;
}

/** Makes a machine on a firewalls' link a BIRD router with ECMP, and connects a host to it. */
export async function startRouter(
  side: Side,
  machines: { readonly router: Namespace; readonly host: Namespace },
  site: { readonly firewalls: readonly number[]; readonly directory: string },
): Promise<void> {
  const { router, host } = machines;
  const [gateway, gateway6] = side.host.map((address) => address.replace(/2$/, '1'));
  await router.sysctl({
    'net.ipv4.ip_forward': 1,
    'net.ipv4.conf.all.rp_filter': 0,
    'net.ipv4.conf.eth0.rp_filter': 0,
    'net.ipv4.fib_multipath_hash_policy': 3,
    'net.ipv4.fib_multipath_hash_fields': side.hashFields,
    'net.ipv6.conf.all.forwarding': 1,
    'net.ipv6.fib_multipath_hash_policy': 3,
    'net.ipv6.fib_multipath_hash_fields': side.hashFields,
  });
  await host.sysctl({ 'net.ipv6.conf.default.accept_dad': 0 });
  await router.ip([
    'route delete 0.0.0.0/0',
    'route delete ::/0',
    `address add ${side.loopback}/32 dev lo`,
    `link add eth1 up type veth peer name eth0 netns ${host.name}`,
    `address add ${gateway}/24 dev eth1`,
    `address add ${gateway6}/64 dev eth1 nodad`,
  ]);
  await host.ip([
    'link set eth0 up',
    `address add ${side.host[0]}/24 dev eth0`,
    `address add ${side.host[1]}/64 dev eth0 nodad`,
    `route add default via ${gateway}`,
    `route add default via ${gateway6}`,
  ]);
  await startBird(router, site.directory, routerConfig(side, site.firewalls));
}

/** The indexes of the firewalls over which a router sends a prefix. */
export async function nextHops(router: Namespace, prefix: string): Promise<number[]> {
  const family = prefix.includes(':') ? '-6' : '-4';
  const routes = await router.exec('ip', [family, 'route', 'show', 'exact', prefix]);
  const hops = routes.matchAll(/via (?:192\.168\.\d\.|fd00:[ab]::)1(\d)\b/g);
  return [...hops].map(([, index]) => Number(index)).sort();
}

/**
 * Nothing in it knows of raftwall. A session returns at once, so that a test need not wait for it.
 * The scan time is the one that the manual asks of a router with BIRD 3.1.
 */
function routerConfig(
  { link, as, loopback, prefixes }: Side,
  firewalls: readonly number[],
): string {
  const channels = ['ipv4', 'ipv6'].map((it) => `${it} { import all; export all; };`).join(' ');
  const peers = firewalls.map((index) => firewallAddresses(index)[link]);
  return `router id ${loopback};
log stderr all;
protocol device {}
protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }
protocol kernel { merge paths; scan time 1; ipv4 { export where source = RTS_BGP; }; }
protocol kernel { merge paths; scan time 1; ipv6 { export where source = RTS_BGP; }; }
protocol static { ipv4; route ${prefixes[0]} unreachable; route ${loopback}/32 unreachable; }
protocol static { ipv6; route ${prefixes[1]} unreachable; }
template bgp firewall { local as ${as}; bfd; debug { states }; connect delay time 1; error wait time 1, 1; ${channels} }
${peers.map((address) => `protocol bgp from firewall { neighbor ${address} as 65000; }`).join('\n')}
`;
}
