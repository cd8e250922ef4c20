import { expect, it } from 'vitest';
import type { Leg } from '../../src/health/path-checks/messages.ts';
import type {
  Link,
  Route,
  RouteResult,
  TakeoverAdditions,
} from '../../src/health/path-checks/network.ts';
import { compareRoutes } from '../../src/health/path-checks/route-comparison.ts';
import type { Origin, OwnOrigin } from '../../src/health/path-checks/takeovers.ts';
import { layoutOf, linkOf } from '../support/layout.ts';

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
  /** How the MASTER got its outward route and interface, and what the standby knows of them. */
  readonly origin?: Origin;
  readonly ownOrigin?: OwnOrigin;
  readonly former?: Route;
  readonly isLeftover?: boolean;
  readonly wan?: Partial<Link>;
}

function verdictOf({ theirs = [], own = [], comesWith = null, ...standby }: Case): string {
  const { origin = 'standby', former, isLeftover = false } = standby;
  const links = [linkOf('lan', ['10.0.0.2/24']), linkOf('wan', ['192.0.2.9/24'], standby.wan)];
  const layout = layoutOf(links, standby.additions);
  const takeovers = {
    ownOrigin: (name) => (name === 'inward' ? 'standby' : standby.ownOrigin),
    isLeftover: () => isLeftover,
  };
  const outwardParts = { linkOrigin: origin, parts: [{ name: 'outward', origin }], former };
  const inwardParts = { parts: [{ name: 'inward', origin: 'standby' }] };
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
      { query: request, result: theirs[0] ?? outward, comesWith, ...outwardParts },
      { query: reply, result: theirs[1] ?? inward, comesWith: null, ...inwardParts },
    ],
    [own[0] ?? outward, own[1] ?? inward],
    { node: 'fw2', active: 'fw1', layout, counterparts, takeovers },
  );
  if (verdict.kind !== 'worse') return verdict.kind;
  if (verdict.finding === null) return 'proven';
  return `${verdict.finding.state} ${verdict.finding.subject} ${verdict.finding.interface}`;
}

const missing: Case = { own: ['no-route', 'refused'] };
const scripted: Case = { ...missing, origin: 'role' };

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
  ['a route that comes with the role', scripted, 'untested route wan'],
  [
    'that, and a blackhole meanwhile',
    { ...scripted, own: ['refused', 'refused'] },
    'untested route wan',
  ],
  ['that, and a takeover that has worked', { ...scripted, ownOrigin: 'proven' }, 'proven'],
  ['P8: a route that it had before', { ...scripted, ownOrigin: 'standby' }, 'fails route wan'],
  ['a route that was added by hand', { ...missing, origin: 'later' }, 'fails route wan'],
  ['a route of unknown origin', { ...missing, origin: 'unseen' }, 'untested route wan'],
  ['P6: a route of a routing daemon', { ...missing, origin: 'program' }, 'untested route wan'],
  ['fewer virtual_routes', { ...missing, origin: 'keepalived' }, 'fails route wan'],
  [
    'a keepalived.conf that was not read in full',
    { ...missing, origin: 'keepalived', additions: { isWhole: false } },
    'untested route wan',
  ],
  [
    'an interface that a script brings up',
    { ...scripted, wan: { isUp: false } },
    'untested route wan',
  ],
  ['an interface that is down', { ...missing, wan: { isUp: false } }, 'fails route wan'],
  ['P9: the ip rule that the MASTER has lost', { own: [byRule], former: byRule }, 'better'],
  ['the same new way as the MASTER', { former: byRule }, 'equal'],
  [
    'a route that is left from its time as MASTER',
    { theirs: ['no-route'], isLeftover: true },
    'unknown',
  ],
  ["a routing daemon's choice", { own: [{ ...byRule, origin: 'dynamic' }] }, 'untested route wan'],
  ['the default route that the MASTER lacks', { theirs: ['no-route'] }, 'better'],
  ['the inside route that the MASTER lacks', { theirs: [outward, outward] }, 'better'],
  ['no blackhole, unlike the MASTER', { theirs: ['refused'] }, 'unknown'],
  ['no route, like the MASTER', { ...missing, theirs: ['no-route'] }, 'unknown'],
])('a standby with %s', (_, differences, verdict) => {
  expect(verdictOf(differences)).toBe(verdict);
});
