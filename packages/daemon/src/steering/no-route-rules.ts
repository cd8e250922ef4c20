import { block, type Chain, forAny, type IpFamily } from './nft-text.ts';

/** About twice the time in which the buckets leave a firewall that has lost its routes. */
const silenceMs = 1_500;
/** After a pause of this length, an error may again mean that the routes have just gone. */
const pauseMs = 10_000;

const isNoRouteError = {
  ip: 'icmp type destination-unreachable icmp code 0',
  ip6: 'icmpv6 type destination-unreachable icmpv6 code 0',
} as const;

/** `refusing` has the interfaces with a series of errors, and `silent` those on which it has just begun. */
export function noRouteSets(): string[] {
  const set = (name: string, timeoutMs: number): string =>
    block(`set ${name}`, [
      `type iface_index; size 256; flags dynamic, timeout; timeout ${timeoutMs}ms;`,
    ]);
  return [set('refusing', pauseMs), set('silent', silenceMs)];
}

/**
 * A firewall that has just lost its routes still gets the packets of its buckets. The ICMP error
 * "network unreachable" would end connections that the next owner can open. So the first errors of
 * a series are dropped, and the clients retransmit.
 * @param interfaces Their quoted names.
 */
export function noRouteChains(family: IpFamily, interfaces: readonly string[]): Chain[] {
  const rules = forAny(
    interfaces,
    (set) => `${isNoRouteError[family]} oifname ${set} goto no_route`,
  );
  return [
    {
      family,
      name: 'no_route',
      rules: [
        'oif != @refusing add @silent { oif }',
        'update @refusing { oif }',
        'oif @silent drop',
      ],
    },
    { family, name: 'own_errors', hook: 'output priority 500', rules },
  ];
}
