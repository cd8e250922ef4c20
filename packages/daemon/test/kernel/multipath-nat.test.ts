import { describe, expect, it } from 'vitest';
import { exposedRoutes, multipathProblems, SEED } from '../../src/health/compare/multipath-nat.ts';
import { emptyProfile, type Profile } from '../../src/health/compare/profile.ts';
import { profileAfter } from '../support/listed-profile.ts';

const links = [1, 2]
  .map(
    (n) => `ip link add wan${n} up type veth peer name isp${n}; ip link set isp${n} up
    ip address add 10.${n}.0.2/24 dev wan${n}`,
  )
  .join('\n');
const hops = 'nexthop via 10.1.0.1 nexthop via 10.2.0.1';
const route = `ip route add default ${hops}`;
const snat = (rule: string): string => `iptables -t nat -A POSTROUTING ${rule}\n`;
const perUplink = [1, 2].map((n) => snat(`-o wan${n} -j SNAT --to 10.${n}.0.9`)).join('');
const nft = (rule: string): string =>
  `nft 'table ip t { chain c { type nat hook postrouting priority 100; ${rule}; }; }'\n`;
const markRoute = '; ip rule add fwmark 1 table 1; ip route add default via 10.1.0.1 table 1';
const restoreMark = '; iptables -t mangle -A PREROUTING -j CONNMARK --restore-mark';
const key = 'route to 0.0.0.0/0';

const routeAfter = (script: string): string | undefined =>
  profileAfter(`${links}\n${script}`).multipath![key];

describe('M4: a multipath route', () => {
  it.each([
    ['iptables', perUplink + route],
    ['a map', nft('snat to oifname map { wan1 : 10.1.0.9, wan2 : 10.2.0.9 }') + route],
    [
      'a chain for each uplink',
      [1, 2]
        .map(
          (n) => `iptables -t nat -N up${n}; iptables -t nat -A up${n} -j SNAT --to 10.${n}.0.9
          ${snat(`-o wan${n} -j up${n}`)}`,
        )
        .join('') + route,
    ],
    ['marks that are not restored', perUplink + route + markRoute],
    ['marks that are not routed', perUplink + route + restoreMark],
  ])('is exposed with %s', (_, script) => {
    expect(routeAfter(script)).toBe(
      'via 10.1.0.1 dev wan1 weight 1, via 10.2.0.1 dev wan2 weight 1',
    );
  });

  it.each([
    `${route} weight 3`,
    `ip nexthop add id 1 via 10.1.0.1 dev wan1; ip nexthop add id 2 via 10.2.0.1 dev wan2
    ip nexthop add id 9 group 1/2,3; ip route add default nhid 9`,
  ])('has its weights: %s', (script) => {
    expect(routeAfter(perUplink + script)).toMatch(/wan1 weight 1, .*wan2 weight 3$/);
  });

  it.each([
    ['no NAT', route],
    ['one next hop', `${perUplink} ip route add default via 10.1.0.1`],
    ['one address', nft('oifname wan1 snat to 10.9.0.9; oifname wan2 snat to 10.9.0.9') + route],
    [
      'an address for each client',
      [1, 2].map((n) => snat(`-s 192.168.${n}.0/24 -j SNAT --to 10.${n}.0.9`)).join('') + route,
    ],
    ['marks', perUplink + route + markRoute + restoreMark],
  ])('is harmless with %s', (_, script) => expect(routeAfter(script)).toBeUndefined());

  it.each([
    ['192.168.0.0/16', 0],
    ['192.168.1.0/24', 1],
  ])('with an ip rule for the clients in %s, %i routes are exposed', (from, count) => {
    const all = [1, 2].map((n) => ({ link: `wan${n}`, gateway: null, weight: 1 }));
    const exposed = exposedRoutes({
      routes: [all, all.slice(1)].map((it, table) => ({ network: '0.0.0.0/0', table, hops: it })),
      rules: [{ from, hasMark: false, table: 1 }],
      nat: [1, 2].map((n) => ({ text: `-o wan${n}`, family: 4, addresses: [`10.${n}.0.9`] })),
      places: new Map([1, 2].map((n) => [`lan${n}`, [`192.168.${n}.1`]])),
      keepsMarks: false,
    });
    expect(exposed).toHaveLength(count);
  });
});

describe('M4: an exposed route', () => {
  const policy = 'net.ipv4.fib_multipath_hash_policy';
  const good = { [key]: 'a, b', [SEED]: '7', [policy]: '0' };

  it.each<[string, Profile['multipath'], string[]]>([
    ['equal hashes', good, []],
    ['a member without such facts', undefined, []],
    ['a random seed', { ...good, [SEED]: '0' }, ['hash']],
    ['another seed', { ...good, [SEED]: '8' }, ['hash']],
    ['another policy', { ...good, [policy]: '3' }, ['hash']],
    ['a kernel without the seed', { ...good, [SEED]: '' }, ['no-seed']],
    ['another order', { ...good, [key]: 'b, a' }, ['hops']],
    ['a standby that lacks the route and the seed', { [SEED]: '0' }, ['hash']],
  ])('with %s', (_, other, reasons) => {
    const profiles = [good, other].map(
      (multipath, at) => [`fw${at + 1}`, { ...emptyProfile, tables: {}, multipath }] as const,
    );
    expect(multipathProblems(new Map(profiles)).map(({ reason }) => reason)).toEqual(reasons);
  });
});
