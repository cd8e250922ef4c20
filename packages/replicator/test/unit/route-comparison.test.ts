import { expect, it } from 'vitest';
import { Layout } from '../../src/path-checks/layout.ts';
import type { Leg } from '../../src/path-checks/messages.ts';
import type { Link, Route, RouteResult, TakeoverAdditions } from '../../src/path-checks/network.ts';
import { compareRoutes } from '../../src/path-checks/route-comparison.ts';

const outward: Route = {
  network: '0.0.0.0/0',
  table: 254,
  origin: 'static',
  hops: [{ link: 'wan', gateway: '192.0.2.1' }],
  mtu: 1_500,
};
const inward: Route = {
  ...outward,
  network: '10.0.0.0/24',
  hops: [{ link: 'lan', gateway: null }],
};
const otherGateway: Route = { ...outward, hops: [{ link: 'wan', gateway: '192.0.2.2' }] };
const byRule: Route = { ...otherGateway, table: 100 };

/** What differs from two firewalls that route alike. */
interface Case {
  readonly theirs?: readonly RouteResult[];
  readonly own?: readonly RouteResult[];
  readonly comesWith?: Leg['comesWith'];
  readonly additions?: Partial<TakeoverAdditions>;
  readonly permanent?: readonly string[];
  readonly wan?: Partial<Link>;
}

function verdictOf({ theirs = [], own = [], comesWith = null, ...standby }: Case): string {
  const layout = new Layout({
    links: [
      { name: 'lan', kind: 'ethernet', isUp: true, addresses: ['10.0.0.2/24'] },
      { name: 'wan', kind: 'ethernet', isUp: true, addresses: ['192.0.2.9/24'], ...standby.wan },
    ],
    additions: {
      vips: new Map(),
      routes: [],
      hasRules: false,
      isOpenEnded: false,
      ...standby.additions,
    },
    vips: [],
    floating: [],
    others: new Map(),
  });
  const counterparts = new Map(
    [...layout.links].map(([name, link]) => [
      name,
      { link, planned: { ...link, gateways: [], hosts: [] } },
    ]),
  );
  const packet = { mark: 0, protocol: 6, sourcePort: 1, destinationPort: 1 };
  const request = { ...packet, source: '10.0.0.5', destination: '203.0.113.5', link: 'lan' };
  const reply = { ...packet, source: '203.0.113.5', destination: '10.0.0.5', link: 'wan' };
  const verdict = compareRoutes(
    [
      { query: request, result: theirs[0] ?? outward, comesWith },
      { query: reply, result: theirs[1] ?? inward, comesWith: null },
    ],
    [own[0] ?? outward, own[1] ?? inward],
    { node: 'fw2', active: 'fw1', layout, counterparts, permanent: new Set(standby.permanent) },
  );
  if (verdict.kind !== 'worse') return verdict.kind;
  return `${verdict.finding.state} ${verdict.finding.subject} ${verdict.finding.interface}`;
}

const missing: Case = { own: ['no-route', 'refused'] };
const scripted: Case = { ...missing, additions: { isOpenEnded: true } };

it.each<[string, Case, string]>([
  ['the same routes', {}, 'equal'],
  ['a gateway of its own', { own: [otherGateway] }, 'equal'],
  ['a larger MTU', { own: [{ ...outward, mtu: 9_000 }] }, 'equal'],
  ['a smaller MTU', { own: [{ ...outward, mtu: 1_400 }] }, 'fails mtu wan'],
  ['no default route', missing, 'fails route wan'],
  ['no inside route, with rp_filter', { own: ['refused', outward] }, 'fails route lan'],
  ['forwarding off', { own: ['refused'] }, 'fails route wan'],
  ['no ip rule', { theirs: [byRule] }, 'fails route wan'],
  [
    'virtual_rules',
    { theirs: [byRule], comesWith: 'rule', additions: { hasRules: true } },
    'equal',
  ],
  ['virtual_routes', { ...missing, additions: { routes: ['0.0.0.0/0'] } }, 'equal'],
  ['only a VIP', { ...missing, comesWith: 'vip', wan: { addresses: [] } }, 'equal'],
  ['a notify script', scripted, 'untested route wan'],
  ['a route that no script adds', { ...scripted, permanent: ['0.0.0.0/0'] }, 'fails route wan'],
  [
    'a tunnel that is down',
    { ...missing, wan: { kind: 'tunnel', isUp: false } },
    'untested route wan',
  ],
  ["a routing daemon's choice", { own: [{ ...byRule, origin: 'dynamic' }] }, 'untested route wan'],
  ['the default route that the MASTER lacks', { theirs: ['no-route'] }, 'better'],
  ['the inside route that the MASTER lacks', { theirs: [outward, outward] }, 'better'],
  ['no blackhole, unlike the MASTER', { theirs: ['refused'] }, 'unknown'],
  ['no route, like the MASTER', { ...missing, theirs: ['no-route'] }, 'unknown'],
])('a standby with %s', (_, differences, verdict) => {
  expect(verdictOf(differences)).toBe(verdict);
});
