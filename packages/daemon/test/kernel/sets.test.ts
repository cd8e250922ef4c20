import { NftSet } from '@raftwall/netlink';
import { describe, it, vi } from 'vitest';
import { setSite } from '../support/set-site.ts';
import { slowdown } from '../support/slowdown.ts';

const nftKinds = [
  [
    'set',
    'type ipv4_addr; flags timeout',
    '10.0.0.1 timeout 1h comment "$(id); } <b> é"',
    '10.0.0.2',
  ],
  ['set', 'type ipv6_addr; timeout 2h; counter', 'fd00::1', 'fd00::2 timeout 3h'],
  [
    'set',
    'type ipv4_addr; flags interval',
    '0.0.0.0/8, 10.0.0.0/24, 10.0.1.0/24, 240.0.0.0/4',
    '10.0.2.0',
  ],
  [
    'set',
    'type ipv4_addr; flags interval, timeout',
    '10.0.0.0/24 timeout 1h',
    '10.0.5.5-10.0.6.0 timeout 2h',
  ],
  ['set', 'type ipv4_addr . inet_service; flags interval', '10.0.0.0/24 . 80-90', '10.1.0.1 . 22'],
  ['set', 'type ifname . ether_addr', '"eth0" . 02:00:00:00:00:01', '"eth1" . 02:00:00:00:00:02'],
  [
    'map',
    'type inet_service : ipv4_addr . inet_service',
    '80 : 10.0.0.1 . 8080',
    '81 : 10.0.0.2 . 1',
  ],
  ['map', 'type ipv4_addr : verdict', '10.0.0.1 : jump c, * : drop', '10.0.0.2 : accept'],
  ['map', 'type ipv4_addr : counter', '10.0.0.1 : "k"', '10.0.0.2 : "k"'],
];
const ipsetKinds = [
  ['hash:ip timeout 900 comment counters', "10.0.0.1 comment '$(id); <b> é'", '10.0.0.2 timeout 0'],
  ['hash:net family inet6', 'fd00::/64', 'fd00::/80 nomatch'],
  [
    'hash:ip,port,net skbinfo',
    '10.0.0.1,udp:53,10.1.0.0/16 skbmark 0x7',
    '10.0.0.1,icmp:ping,10.2.0.0/16',
  ],
  ['hash:net,iface', '10.0.0.0/8,eth0', '10.0.0.0/8,eth1'],
  ['bitmap:ip,mac range 10.0.0.0/24', '10.0.0.1,02:00:00:00:00:01', '10.0.0.2'],
  ['bitmap:port range 1-999', '22', '80'],
];
const TABLE =
  'table inet t { set s { type ipv4_addr; flags dynamic, timeout; size 100000; }; chain c { type filter hook output priority 0; udp dport 9 update @s { ip daddr timeout 1h }; }; }';
const CREATE = `nft '${TABLE}'; ipset create s hash:ip`;
const both = ['nft inet t s', 'ipset s'];
const change = (host, verb, ...numbers) =>
  host.sh(
    numbers
      .map(
        (it) =>
          `nft ${verb} element inet t s { 10.0.0.${it} }; ipset ${verb.slice(0, 3)} s 10.0.0.${it}`,
      )
      .join('\n'),
  );
/** The last byte of each element, in the set and in the ipset. */
const contents = async (host) =>
  (await host.sh('nft list set inet t s; ipset save s'))
    .split('create')
    .map((it) => (it.match(/(?<=\.0\.0\.)\d+/g) ?? []).sort().join(''));
const words = async (host) =>
  (await host.sh('nft list ruleset; ipset save'))
    .replace(/expires \w+|initval \w+|(?<=timeout )[89]\d\d/g, '')
    .split(/[\s,]+/)
    .sort();

describe('replicated sets', { concurrent: slowdown === 1 }, () => {
  it('every kind is copied both ways, with comments as text, and a flush is too', async (test) => {
    const declared = nftKinds.map(([kind, type], at) => `${kind} s${at} { ${type}; };`).join(' ');
    const ipset = (verb, column) =>
      ipsetKinds.map((it, at) => `ipset ${verb} 'a;$b ${at}' ${it[column]}`).join('\n');
    const names = [
      ...nftKinds.map((_, at) => `nft inet t s${at}`),
      ...ipsetKinds.map((_, at) => `ipset a;$b ${at}`),
    ];
    const { a, b, site, settle } = await setSite(
      test,
      names,
      `nft 'table inet t { chain c { }; counter k { }; ${declared} }'\n${ipset('create', 0)}`,
    );
    const empty = await words(a);
    for (const [column, host] of [a, b].entries()) {
      await host.nft(
        nftKinds.map((it, at) => `add element inet t s${at} { ${it[column + 2]} }`).join('\n'),
      );
      await host.sh(ipset('add', column + 1));
      const added = await words(host);
      await settle();
      test.expect([await words(a), await words(b)]).toEqual([added, added]);
    }
    const { index } = site;
    await settle();
    test.expect([site.index, b.reports.filter(({ fault }) => fault)]).toEqual([index, []]);
    await b.sh(
      `nft '${nftKinds.map(([kind], at) => `flush ${kind} inet t s${at}`).join(';')}'; ipset flush`,
    );
    await settle();
    test.expect(await words(a)).toEqual(empty);
  });

  it('a reload brings the elements back, and a swap replaces them', async (test) => {
    const rule = 'iptables -A FORWARD -m set --match-set s src';
    const { a, b, settle } = await setSite(test, both, `${CREATE}; ${rule}`);
    await change(a, 'add', 1, 2);
    await settle();
    await a.sh(
      `nft 'flush ruleset; ${TABLE}; add element inet t s { 10.0.0.3 }'
      until ipset -q destroy; do :; done; ipset create s hash:ip`,
    );
    await settle();
    test.expect([await contents(a), await contents(b)]).toEqual([
      ['123', '12'],
      ['123', '12'],
    ]);
    await b.sh(
      'ipset create new hash:ip; ipset add new 10.0.0.4; until ipset swap new s; do :; done',
    );
    await settle();
    test.expect(await contents(a)).toEqual(['123', '4']);
  });

  it('an ipset that is restored with its rules from an old file keeps the elements that were added since', async (test) => {
    const rule = 'iptables -A FORWARD -m set --match-set s src';
    const { a, b, settle } = await setSite(test, both, `${CREATE}; ${rule}`);
    await change(a, 'add', 1, 2);
    await settle();
    const saved = await b.sh('ipset save');
    await Promise.all([change(a, 'add', 3), change(a, 'delete', 1)]);
    await settle();
    await b.sh(
      `iptables -F; until ipset destroy; do :; done; echo '${saved}' | ipset restore; ${rule}`,
    );
    await settle();
    test.expect([await contents(a), await contents(b)].flat()).toEqual(['23', '123', '23', '123']);
  });

  it('a delete and a swap count although rules are loaded again, or deleted for another ipset', async (test) => {
    const rule = (verb, set) => `iptables -${verb} FORWARD -m set --match-set ${set} src`;
    const script = `ipset create other hash:ip; ${CREATE}; ${rule('A', 's')}; ${rule('A', 'other')}`;
    const { a, b, settle } = await setSite(test, both, script);
    await change(a, 'add', 1, 2);
    await settle();
    await b.sh(`${rule('D', 'other')}; ipset del s 10.0.0.1`);
    await settle();
    test.expect(await contents(a)).toEqual(['12', '2']);
    await b.sh(`iptables-save | iptables-restore
      ipset create new hash:ip; ipset add new 10.0.0.4; until ipset swap new s; do :; done`);
    await settle();
    test.expect(await contents(a)).toEqual(['12', '4']);
  });

  it('the elements come back when a change of the flags is taken back', async (test) => {
    const load = (flags) =>
      `nft 'flush ruleset; table inet t { set s { type ipv4_addr; ${flags} }; }'`;
    const { a, b, settle } = await setSite(test, [both[0]], load(''));
    await a.nft('add element inet t s { 10.0.0.1 }');
    for (const flags of ['flags interval;', '']) {
      await settle();
      await Promise.all([a, b].map((it) => it.sh(load(flags))));
    }
    await settle();
    test.expect(await b.nft('list set inet t s')).toContain('10.0.0.1');
  });

  it('after a restart the changes of both sides count, and a saved ruleset brings no deleted element back', async (test) => {
    const { a, b, settle } = await setSite(test, both, CREATE);
    await change(a, 'add', 1, 2, 3, 4);
    await settle();
    await change(a, 'delete', 4);
    await settle();
    await b.stop();
    await Promise.all([
      change(a, 'delete', 1),
      change(a, 'add', 5),
      change(b, 'delete', 2),
      change(b, 'add', 4, 6),
    ]);
    await settle();
    b.start();
    await settle();
    test.expect([await contents(a), await contents(b)].flat()).toEqual(Array(4).fill('3456'));
    await b.stop();
    await change(b, 'add', 1, 7);
    await change(b, 'delete', 3);
    b.boot = 'second';
    b.start();
    await settle();
    test.expect([await contents(a), await contents(b)].flat()).toEqual(Array(4).fill('34567'));
  });

  it('packets renew an element everywhere, but not one that was deleted while their firewall was cut off', async (test) => {
    const { a, b, settle } = await setSite(test, both, CREATE);
    await a.nft('add element inet t s { 127.0.0.1 timeout 10m, 127.0.0.2 timeout 10m }');
    await settle();
    b.held = [];
    await b.sh("bash -c 'for n in 1 2 3; do echo >/dev/udp/127.0.0.$n/9; done'");
    await b.verify(200);
    await a.nft('delete element inet t s { 127.0.0.1 }');
    await settle();
    b.reconnect();
    await settle();
    test.expect([await contents(a), await contents(b)]).toEqual([
      ['23', ''],
      ['23', ''],
    ]);
    test.expect((await a.nft('list set inet t s')).match(/expires 59m/g)).toHaveLength(2);
  });

  it('ranges that nft merges are merged everywhere', async (test) => {
    const { a, b, settle } = await setSite(
      test,
      [both[0]],
      "nft 'table inet t { set s { type ipv4_addr; flags interval; auto-merge; }; }'",
    );
    for (const [verb, range] of [
      ['add', '10.0.0.0/25, 10.0.1.0/24'],
      ['add', '10.0.0.128/25'],
      ['delete', '10.0.0.0/23'],
    ]) {
      await a.nft(`${verb} element inet t s { ${range} }`);
      const changed = await words(a);
      await settle();
      test.expect([await words(a), await words(b)]).toEqual([changed, changed]);
    }
  });

  it('a range stays when its neighbor expires', async (test) => {
    const { a, b, settle } = await setSite(
      test,
      [both[0]],
      "nft 'table inet t { set s { type ipv4_addr; flags interval, timeout; }; }'",
    );
    const elements = Array.from(
      { length: 100 },
      (_, at) => `10.0.0.${at} ${at % 2 ? 'timeout 1s' : ''}`,
    );
    await a.nft(`add element inet t s { ${elements} }`);
    await test.expect.poll(() => a.nft('list set inet t s')).not.toContain('expires');
    await settle();
    await test.expect.poll(() => b.verify()).toMatchObject([{ elements: 50, missing: 0 }]);
  });

  it('a set that is missing, unsafe or full is named, and another type gets no elements', async (test) => {
    const { a, b, settle } = await setSite(test, [...both, 'nft inet t busy', 'ipset none'], '');
    await a.sh(
      `${CREATE}; nft 'table inet t { set busy { type ipv4_addr; flags dynamic; }; chain c { add @busy { ip saddr ct count over 5 }; }; }'`,
    );
    await b.sh(
      "nft 'table inet t { set s { type ipv4_addr; flags timeout; size 1; }; }'; ipset create s hash:net",
    );
    await change(a, 'add', 1, 2, 3);
    await test.expect
      .poll(() => b.verify())
      .toMatchObject([{ elements: 1, missing: 2 }, { elements: 0 }, {}, {}]);
    await settle();
    test
      .expect([b.reports[0], a.reports[2], a.reports[3]].map(({ fault }) => fault.text))
      .toEqual([
        'lacks 2 changes: the set is full',
        'cannot be copied safely: its elements have the state of a ct count',
        'does not exist',
      ]);
    test.expect(await contents(a)).toEqual(['123', '123']);
  });
});

it('a set of ranges is dumped only on request, and still forgets what has expired', async (test) => {
  const { a, b, settle } = await setSite(
    test,
    [both[0]],
    "nft 'table inet t { set s { type ipv4_addr; flags interval, timeout; }; }'",
  );
  await settle();
  const dumps = vi.spyOn(NftSet.prototype, 'dump');
  test.onTestFinished(() => dumps.mockRestore());
  const elements = () => [a, b].map(({ reports }) => reports[0].elements);
  await a.nft('add element inet t s { 10.0.0.0/24, 10.0.2.0/24 timeout 2s }');
  await test.expect.poll(elements).toEqual([2, 2]);
  await test.expect.poll(elements, { timeout: 30_000 }).toEqual([1, 1]);
  test.expect(dumps).not.toHaveBeenCalled();
  test.expect(await b.verify()).toMatchObject([{ elements: 1, missing: 0, extra: 0 }]);
  test.expect(dumps).toHaveBeenCalled();
});

it.runIf(process.env.RAFTWALL_TEST_LONG)(
  'no lasting element is lost while thousands expire during the dumps',
  async (test) => {
    const { a, b, settle } = await setSite(test, both, CREATE);
    const count = 40_000 / slowdown ** 2;
    await a.sh(
      `seq ${count} | awk '{ printf "add element inet t s { 10.1.%d.%d %s }\\n", $1 / 256, $1 % 256, $1 % 2 ? "" : "timeout " (1000 + $1 % 5000) "ms" }' | nft -f -`,
    );
    const counts = async () =>
      (await Promise.all([a.verify(), b.verify()])).map(([it]) => it.elements);
    await test.expect.poll(counts, { timeout: 60_000 }).toEqual([count / 2, count / 2]);
    await test.expect.poll(() => b.nft('list set inet t s')).not.toContain('expires');
    await settle();
    test.expect(await counts()).toEqual([count / 2, count / 2]);
  },
);
