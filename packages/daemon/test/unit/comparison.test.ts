import { describe, expect, it } from 'vitest';
import { forwardingLack } from '../../src/health/compare/forwarding.ts';
import { listingOf } from '../../src/health/compare/listing.ts';
import { ListingDifferences } from '../../src/health/compare/listing-differences.ts';
import { Normalizer } from '../../src/health/compare/normalizer.ts';
import { PeerProfiles } from '../../src/health/compare/peer-profiles.ts';
import {
  decodeProfile,
  emptyProfile,
  type Profile,
  type Profiles,
} from '../../src/health/compare/profile.ts';
import { elementsOf, usedSets } from '../../src/health/compare/set-lines.ts';
import { clockProblems, valueProblems } from '../../src/health/compare/value-differences.ts';
import { interfaceProblems, vipInterfaces } from '../../src/health/compare/vip-interfaces.ts';
import { tablesOf } from '../../src/rules/rule-lines.ts';
import { inSlices } from '../../src/runtime/pacing.ts';

function profiles(...all: readonly Partial<Profile>[]): Profiles {
  return new Map(all.map((it, at) => [`fw${at + 1}`, { ...emptyProfile, ...it }]));
}

describe('normalizing', () => {
  const normalizer = new Normalizer({
    addresses: ['10.0.0.1', '10.0.0.2', '10.0.0.3', 'fd00::1'],
    names: ['fw1', 'a'],
    ignore: ['f2b-*', '10.9.9.9', '-i mgmt * DROP'],
  });

  it.each([
    ['-d 10.0.0.1/32 -s 10.0.0.11/32', '-d FIREWALL/32 -s 10.0.0.11/32'],
    ['ip6 daddr { fd00::1, fd00::11 }', 'ip6 daddr { FIREWALL, fd00::11 }'],
    ['dnat to 10.0.0.1:80-90', 'dnat to FIREWALL:80-90'],
    ['snat ip to 192.0.2.1:1024-9087', 'snat ip to 192.0.2.1 PORTS'],
    ['{ 10.0.0.2/31, 10.0.0.1-10.0.0.2 }', '{ FIREWALL, FIREWALL, FIREWALL, FIREWALL }'],
    ['{ 10.0.0.0/30 }', '{ 10.0.0.0/30 }'],
    ['log prefix "fw1: " jump fw1', 'log prefix "FIREWALL: " jump fw1'],
    ['-m comment --comment fw1 -j fw1', '-m comment --comment FIREWALL -j fw1'],
    ['comment "allow a"', 'comment "allow FIREWALL"'],
    ['-A f2b-sshd -j REJECT', null],
    ['-s 10.9.9.9/32', null],
    ['-s 10.9.9.99/32', '-s 10.9.9.99/32'],
    ['-A INPUT -i mgmt -j DROP', null],
  ])('%s', (line, expected) => expect(normalizer.line(line)).toBe(expected));

  it('sorts chains, and drops counters, accepting policies and the rules of keepalived', async () => {
    const iptables = [
      '*filter',
      ':INPUT ACCEPT [1:2]',
      ':FORWARD DROP [3:4]',
      '-A INPUT -d 192.0.2.1/32 -j DROP',
      '-A INPUT -m set --match-set keepalived dst -j DROP',
      '-A INPUT -d 192.0.2.2/32 -j DROP',
    ].join('\n');
    const nft = ['ip filter', 'ip keepalived', 'inet raftwall', 'inet fw']
      .map((it) => `table ${it} {\n\tchain b {\n\t\tdrop\n\t}\n\n\tchain a {\n\t\taccept\n\t}\n}\n`)
      .join('');
    expect(
      Object.fromEntries(await inSlices(tablesOf({ nft, saved: { iptables } }, ['192.0.2.1']))),
    ).toEqual({
      'iptables filter': ['-P FORWARD DROP', '-A INPUT -d 192.0.2.2/32 -j DROP'],
      'nft inet fw': ['chain a: accept', 'chain b: drop'],
    });
  });

  it('finds the sets that rules match on, and not the meters', async () => {
    const lines = [
      'chain c: update @rate { ip saddr limit rate over 1/second } drop',
      'chain c: ip saddr @bad drop',
      'chain c: ip saddr != @paid drop',
      'set bad: type ipv4_addr',
      'set paid: flags timeout',
      'set rate: flags dynamic',
    ];
    expect(await inSlices(usedSets(new Map([['nft ip t', lines]])))).toEqual([
      { name: 'set ip t bad', isVolatile: false, isBlocklist: true },
      { name: 'set ip t paid', isVolatile: true, isBlocklist: false },
    ]);
  });

  it('reads elements without their state', () => {
    const listing =
      '\t\telements = { 1.1.1.1 timeout 1h expires 3s comment "a, }",\n\t\t 2.2.2.2 counter : drop }\n\t}\n}\n';
    expect([...elementsOf('map ip t m', listing)]).toEqual(['1.1.1.1', '2.2.2.2 : drop']);
  });
});

describe('differing lines', () => {
  const many = Array.from({ length: 10_000 }, (_, at) => `r${at}`);
  const compare = async (...sides: readonly string[][]) => {
    const listings = await Promise.all(sides.map((it) => inSlices(listingOf(it, String))));
    let fetches = 0;
    const differences = new ListingDifferences(async (id, digest) => {
      fetches += 1;
      return listings[id === 'fw1' ? 0 : 1]!.documents.get(digest) ?? null;
    });
    const [found] = await differences.problems(
      profiles(...listings.map(({ digest }) => ({ sets: { s: digest }, blocklists: ['s'] }))),
    );
    return { ...found, fetches };
  };

  it.each([
    ['Only on fw2: `new`.', many.toSpliced(5_000, 0, 'new')],
    ['Only on fw2: `r7`.', [...many, 'r7']],
    ['Only on fw2: `a [2J`.', [...many, 'a\u001b[2J']],
    [
      'The order differs, first at `r70` on fw1 and `r71` on fw2.',
      many.toSpliced(70, 2, 'r71', 'r70'),
    ],
    ['Only on fw1: `r0`, `r1`, `r2` and at least', []],
    ['Many lines differ, first at `r0` on fw1 and `xr0` on fw2.', many.map((it) => `x${it}`)],
  ])('%s', async (text, other) => expect((await compare(many, other)).message).toContain(text));

  it('shows the end of a long line if that differs', async () => {
    const { message } = await compare(
      ...['old', 'new'].map((it) => [`${many.slice(0, 99)} ${it}`]),
    );
    expect(message).toMatch(/`r0,.* old`.*`r0,.* new`/);
  });

  it('fetches only the chunks that differ', async () => {
    expect(await compare(many, many)).toEqual({ fetches: 0 });
    expect((await compare(many, many.slice(1))).fetches).toBe(4);
  });

  it('a blocklist risks sessions only if the standby blocks more', async () => {
    expect((await compare(['a', 'b'], ['a'])).code).toBe('blocklists-differ');
    expect((await compare(['a'], ['a', 'b'])).code).toBe('sets-differ');
  });
});

describe('values', () => {
  const forwarding = (main: string, eth0 = main, routes = ['ipv4']): Profile => ({
    ...emptyProfile,
    routes,
    values: { 'sysctl net.ipv4.ip_forward': main, 'sysctl net.ipv4.conf.eth0.forwarding': eth0 },
  });

  it('are compared between the members that have them', () => {
    const all = profiles(
      forwarding('1'),
      forwarding('0'),
      { values: { helpers: '' } },
      { values: { helpers: 'ftp' } },
    );
    expect(valueProblems(all).map((it) => it.message)).toEqual([
      'helpers: fw3 has none; fw4 has ftp.',
      'net.ipv4.ip_forward: fw1 has 1; fw2 has 0.',
    ]);
  });

  it('forwarding is needed only where another firewall routes', () => {
    const lack = (own: Profile, other: Profile) => forwardingLack(own, [other], ['eth0']);
    expect(lack(forwarding('0'), forwarding('1'))).toContain('ip_forward is 0');
    expect(lack(forwarding('0', '1'), forwarding('1'))).toBeNull();
    expect(lack(forwarding('0'), forwarding('0'))).toBeNull();
    expect(lack(forwarding('0', '0', []), forwarding('1', '1', []))).toBeNull();
  });

  it('a standby that routes for its containers does not make the MASTER of a bridge unready', () => {
    const [bridge, router] = [forwarding('0', '0', []), forwarding('1')];
    expect(forwardingLack(bridge, [router], [], bridge)).toBeNull();
    expect(forwardingLack(bridge, [router], [], router)).toContain('ip_forward is 0');
  });

  it('a slow answer is no clock offset', () => {
    const own = { id: 'fw1', minMs: 0, maxMs: 0 };
    expect(clockProblems([own, { id: 'fw2', minMs: 900, maxMs: 1_800 }])).toEqual([]);
    expect(clockProblems([own, { id: 'fw2', minMs: 3_000, maxMs: 3_005 }])).toMatchObject([
      { message: 'The clock of fw2 is 3.0 s ahead of that of fw1.' },
    ]);
  });
});

it('a profile is fetched once for each digest, and never from a member that announces none', async () => {
  const asked: string[] = [];
  const peers = new PeerProfiles({
    ask: async (id) => {
      asked.push(id);
      return { profile: emptyProfile, digest: 'a', wallClockMs: 0 };
    },
  });
  for (const digest of ['a', 'a', 'b'])
    await peers.update(
      new Map([
        ['fw2', digest],
        ['fw3', undefined],
      ]),
      false,
    );
  expect(asked).toEqual(['fw2', 'fw2']);
  expect(decodeProfile('{"profile":{"ignore":[1]}}')).toBeNull();
});

it.each([
  [['-A FORWARD -i eth1 -j ACCEPT'], 'lan0', ['1 for eth1 on fw1; 0 for lan0 on fw2']],
  [['iifname "eth*" accept comment "lan0"'], 'lan0', ['0 for lan0']],
  [['-A FORWARD -i eth+ -j ACCEPT'], 'eth2', []],
  [['iifname { "eth1", "lan0" } accept'], 'lan0', []],
  [['ip saddr 10.0.0.0/8 accept'], 'lan0', []],
])('the rules %j with a VIP on eth1 and on %s', async (lines, other, texts) => {
  const address = '192.0.2.1';
  const sides = ['eth1', other].map(async (device) => ({
    vips: [address],
    interfaces: await inSlices(vipInterfaces(new Map([['t', lines]]), [{ address, device }])),
  }));
  const found = interfaceProblems(profiles(...(await Promise.all(sides))));
  expect(found.map((it) => it.message)).toEqual(texts.map((it) => expect.stringContaining(it)));
});
