import { execFileSync } from 'node:child_process';
import { NetlinkSocket } from '@raftwall/netlink';
import { describe, it, vi } from 'vitest';
import { setSite } from '../support/set-site.ts';
import { slowdown } from '../support/slowdown.ts';

const NFT = ['nft inet t s'];
const PLAIN = 'set s { type ipv4_addr;';
const POLICY = 'map s { type ipv4_addr . inet_service : verdict; flags interval;';
const load = (elements, head = PLAIN, more = '') =>
  `nft 'flush ruleset; table inet t { ${head} ${elements ? `elements = { ${elements} };` : ''} }; ${more} }'`;
const add = (elements) => `nft 'add element inet t s { ${elements} }'`;
const hosts = (...numbers) => numbers.map((it) => `10.0.0.${it}`).join(', ');
const listed = async (host) =>
  (/elements = \{ ([^}]*) \}/.exec(await host.nft('list ruleset'))?.[1] ?? '')
    .split(/,\s+/)
    .sort()
    .join(', ');

async function siteWith(test, script) {
  const site = await setSite(test, NFT, script);
  const { a, b, settle } = site;
  const expectBoth = async (elements) => {
    await settle();
    test.expect([await listed(a), await listed(b)]).toEqual([elements, elements]);
    test.expect([a.reports[0].fault, b.reports[0].fault]).toEqual([null, null]);
  };
  return { ...site, expectBoth };
}

/** raftwalld sees the load, so it knows the declared elements. */
async function loadedSite(test, script) {
  const site = await siteWith(test, script);
  await site.a.sh(script);
  await site.settle();
  return site;
}

async function restart(host, script, boot = host.boot) {
  await host.stop();
  await host.sh(script);
  host.boot = boot;
  host.start();
}

describe('a load', { concurrent: slowdown === 1 }, () => {
  it('replaces the last one, on whichever firewall, and elements of run time come back', async (test) => {
    const { a, b, expectBoth } = await loadedSite(test, load(hosts(1, 2)));
    await a.sh(`${add(hosts(8))}; ${load(hosts(1, 3))}; ${add(hosts(9))}`);
    await expectBoth(hosts(1, 3, 8, 9));
    await b.sh(`nft delete element inet t s { 10.0.0.8 }; ${load(hosts(1, 2))}`);
    await expectBoth(hosts(1, 2, 9));
    await a.nft('delete element inet t s { 10.0.0.1 }');
    await expectBoth(hosts(2, 9));
    await a.sh(add(hosts(1)));
    await expectBoth(hosts(1, 2, 9));
    await restart(b, load(hosts(2)));
    await expectBoth(hosts(2, 9));
    await a.sh(`nft flush set inet t s; ${load('')}`);
    await expectBoth('');
  });

  it('at a boot deletes an element only when all firewalls have booted without it', async (test) => {
    const { a, b, expectBoth } = await loadedSite(test, load(hosts(1, 2)));
    await a.sh(add(hosts(9)));
    await expectBoth(hosts(1, 2, 9));
    await restart(a, load(hosts(1)), 'second');
    await expectBoth(hosts(1, 2, 9));
    await restart(b, load(hosts(1)), 'second');
    await expectBoth(hosts(1, 9));
  });

  it("keeps the elements that only another firewall had at the node's first start", async (test) => {
    const { a, b, expectBoth } = await siteWith(test, '');
    await restart(a, `${load(hosts(1))}; ${add(hosts(9))}`);
    await restart(b, load(hosts(1)));
    await expectBoth(hosts(1, 9));
    await b.sh(load(hosts(1, 2)));
    await expectBoth(hosts(1, 2, 9));
    await a.sh(load(hosts(2)));
    await expectBoth(hosts(2, 9));
  });

  it('keeps the elements that release 0.3.0 has stored, until a load has declared them', async (test) => {
    const { a, b, site, expectBoth } = await siteWith(test, load(hosts(1, 2)));
    // Its rows have neither a source nor statements.
    for (const { rows } of site.table.sets.values())
      for (const [key, row] of rows) rows.set(key, { ...row, source: 0, statements: undefined });
    for (const it of [a, b]) await restart(it, '');
    await expectBoth(hosts(1, 2));
    await a.sh(load(hosts(1)));
    await expectBoth(hosts(1, 2));
    await b.sh(load(hosts(3)));
    await expectBoth(hosts(2, 3));
  });

  it('takes only its own part of the ranges that overlap it, or that nft has merged with the last', async (test) => {
    const head = `${PLAIN} flags interval; auto-merge;`;
    const { a, b, expectBoth } = await loadedSite(test, load('10.0.0.0/25, 10.1.0.0/24', head));
    await a.sh(add('10.0.0.128/25, 10.2.0.1, 10.4.0.0/15, 240.0.0.0/4'));
    await a.nft('delete element inet t s { 10.1.0.0/24 }; add element inet t s { 10.1.0.128/25 }');
    const merged = '10.0.0.0/24, 10.1.0.128/25, 10.2.0.1, 10.4.0.0/15, 240.0.0.0/4';
    await expectBoth(merged);
    await restart(b, load('10.0.0.0/25, 10.1.0.0/24', head), 'second');
    await expectBoth(merged);
    await b.sh(load('10.2.0.0/16, 10.4.0.0/16, 240.0.0.0/5', head));
    await expectBoth(
      '10.0.0.128/25, 10.2.0.0/16, 10.4.0.0/16, 10.5.0.0/16, 240.0.0.0/5, 248.0.0.0/5',
    );
    await a.sh(load('', head));
    await expectBoth('10.0.0.128/25, 10.5.0.0/16, 248.0.0.0/5');
  });

  it('takes only its own part of a concatenated range that the kernel refuses beside it', async (test) => {
    const head = 'set s { type ipv4_addr . inet_service; flags interval;';
    const { a, b, expectBoth } = await loadedSite(test, load('', head));
    await a.sh(add('10.0.0.0/23 . 1-300'));
    await expectBoth('10.0.0.0/23 . 1-300');
    const declared = '10.0.1.0-10.0.2.9 . 256-400';
    await b.sh(load(declared, head));
    const parts = '10.0.0.0/24 . 1-300, 10.0.1.0/24 . 1-255';
    await expectBoth([...parts.split(', '), declared].sort().join(', '));
    await a.sh(load('', head));
    await expectBoth(parts);
  });
});

describe('a copy', { concurrent: slowdown === 1 }, () => {
  it('of an exception inside a wider range keeps that range, and wins over it', async (test) => {
    const [wide, narrow] = ['10.0.0.0/24 . 1-1023 : drop', '10.0.0.3 . 22 : accept'];
    const { a, b, expectBoth } = await siteWith(test, load(wide, POLICY));
    await a.nft(
      `flush map inet t s; add element inet t s { ${narrow} }; add element inet t s { ${wide} }`,
    );
    await expectBoth(`${wide}, ${narrow}`);
    await b.sh(load(wide, POLICY));
    await expectBoth(`${wide}, ${narrow}`);
    test.expect(await b.nft('get element inet t s { 10.0.0.3 . 22 }')).toContain('accept');
    await Promise.all(
      [a, b].map((it) => it.nft(`flush map inet t s; add element inet t s { ${wide} }`)),
    );
    await expectBoth(wide);
  });

  it('is not made of ranges whose order decides', async (test) => {
    const { a, b, settle } = await siteWith(test, load('', POLICY));
    const crossing = '10.0.0.0/24 . 22 : drop, 10.0.0.3 . 1-1023 : accept';
    await a.sh(load(crossing, POLICY));
    await settle();
    test.expect([await listed(a), await listed(b)]).toEqual([crossing, '']);
    test.expect(a.reports[0].fault.text).toContain('two of its ranges cross');
  });

  it('counts, and a renewal keeps its count', async (test) => {
    const rule =
      'chain c { type filter hook output priority 0; udp dport 9 update @s { ip daddr counter }; };';
    const script = load('', `${PLAIN} flags dynamic; timeout 1h;`, rule);
    const { a, b, settle } = await siteWith(test, script);
    for (const it of [a, b, a, b]) {
      await it.sh("sleep 0.6; bash -c 'echo >/dev/udp/127.0.0.1/9'");
      await settle();
    }
    for (const it of [a, b]) test.expect(await listed(it)).toContain('counter packets 2 ');
  });
});

it('a copy has the timeout of its original, also if its clock is behind by too little to be corrected', async (test) => {
  const { a, b, settle } = await siteWith(test, load('', `${PLAIN} timeout 1h;`));
  b.engine.onMessage({ kind: 'clock', offsetMs: a.engine.offsetMs - 149 });
  await a.sh(add(hosts(1)));
  await settle();
  test.expect(await listed(b)).toMatch(/^10\.0\.0\.1 expires \w+$/);
});

/** Runs the script between the look-ups for a transaction and that transaction, if `isChosen` says so for its number and its bytes. */
function overtakeTransactions(test, host, script, isChosen) {
  const BATCH_BEGIN = 16;
  const { send } = NetlinkSocket.prototype;
  const overtaken = { count: 0 };
  let number = 0;
  const spy = vi.spyOn(NetlinkSocket.prototype, 'send');
  spy.mockImplementation(function (this: NetlinkSocket, bytes, length) {
    const isTransaction = bytes[4] === BATCH_BEGIN && bytes[5] === 0;
    if (isTransaction) number += 1;
    if (isTransaction && isChosen({ number, length })) {
      execFileSync('ip', ['netns', 'exec', host.name, 'sh', '-ec', script]);
      overtaken.count += 1;
    }
    send.call(this, bytes, length);
  });
  test.onTestFinished(() => spy.mockRestore());
  return overtaken;
}

describe('a reload that overtakes the copy of a change', () => {
  const wide = '10.0.0.0/24 . 1-1023 : drop';
  const [old, next] = ['10.0.0.3 . 22 : accept', '10.0.0.4 . 22 : accept'];
  const loadInOrder = (narrow) =>
    load(narrow, POLICY, `}; add element inet t s { ${wide} }; table inet t {`);

  // The kernel refuses the new exception twice, before the wide range is written again behind it.
  it.for([1, 2, 3])(
    'keeps the range around a deleted exception: attempt %i',
    async (count, test) => {
      const { a, b, expectBoth } = await loadedSite(test, loadInOrder(old));
      const overtaken = overtakeTransactions(
        test,
        b,
        loadInOrder(next),
        (it) => it.number === count,
      );
      await a.sh(loadInOrder(next));
      await expectBoth(`${wide}, ${next}`);
      test.expect(overtaken.count).toBe(1);
    },
  );

  // Without an add, nothing else makes the kernel refuse the transaction.
  it('keeps the range around a deleted exception if nothing is added', async (test) => {
    const { a, b, expectBoth } = await loadedSite(test, loadInOrder(`${old}, ${next}`));
    const overtaken = overtakeTransactions(test, b, loadInOrder(next), (it) => it.number === 1);
    await a.sh(loadInOrder(next));
    await expectBoth(`${wide}, ${next}`);
    test.expect(overtaken.count).toBe(1);
  });

  it('does not get back a range that it has removed', async (test) => {
    const { a, b, expectBoth } = await loadedSite(test, load(wide, POLICY));
    const overtaken = overtakeTransactions(test, b, load(next, POLICY), (it) => it.number === 3);
    await a.sh(loadInOrder(next));
    await expectBoth(next);
    test.expect(overtaken.count).toBe(1);
  });
});

it('200 exceptions are deleted while another program changes the ruleset without a pause', async (test) => {
  const exceptions = Array.from({ length: 200 }, (_, at) => `10.0.0.${at} . 22 : accept`);
  const { a, b, expectBoth } = await loadedSite(test, load(exceptions.join(', '), POLICY));
  // A real program overtakes a transaction the more often, the longer its look-ups take.
  const overtaken = overtakeTransactions(
    test,
    b,
    'nft add table inet other; nft delete table inet other',
    ({ length }) => length > 2_000,
  );
  await a.sh(load(exceptions[7], POLICY));
  await expectBoth(exceptions[7]);
  test.expect(overtaken.count).toBeGreaterThan(0);
});

it('an updater that declares 5,000 networks three times leaves no delisted one', async (test) => {
  const count = 5_000 / slowdown;
  const update = (from) =>
    `(echo 'table inet t; delete table inet t; table inet t { ${PLAIN} flags interval; elements = {'
    seq ${from} ${from + count - 1} | awk '{ printf "10.%d.%d.0/25,\\n", $1 / 256, $1 % 256 }'; echo '}; }; }') | nft -f -`;
  const { a, b, expectBoth } = await loadedSite(test, update(1_500));
  const last = await listed(a);
  await a.sh(update(0));
  await a.verify();
  await b.sh([500, 1_000, 1_500].map(update).join('\n'));
  await expectBoth(last);
});

describe('an ipset', () => {
  const RULE = 'iptables -A FORWARD -m set --match-set s src';
  const fill = (name, count, from = 1) =>
    `seq ${from} ${from + count - 1} | awk '{ printf "add ${name} 10.0.%d.%d\\n", $1 / 256, $1 % 256 }' | ipset restore`;
  const create = (name) => `ipset create ${name} hash:ip timeout 900`;
  const update = (...list) =>
    `${create('new')}; ${fill('new', ...list)}; ipset swap new s; ipset destroy new`;
  const members = async (host) => ((await host.sh('ipset save s')).match(/10\.0\S+/g) ?? []).sort();

  it('can be flushed and filled by the same script on both firewalls', async (test) => {
    const script = `${create('s')}; ${fill('s', 40, 100)}; ${RULE}`;
    const { a, b, settle } = await setSite(test, ['ipset s'], script);
    await Promise.all([
      b.sh('ipset flush s; for n in $(seq 30); do sleep 0.1; ipset add s 10.0.0.$n; done'),
      a.sh(`ipset flush s; ${fill('s', 30)}`).then(() => a.verify()),
    ]);
    await settle();
    for (const it of [a, b]) test.expect(await members(it)).toHaveLength(30);
  });

  it('loses no element by a swap while raftwalld is down, which may be a reload, until the next swap', async (test) => {
    const { a, b, settle } = await setSite(test, ['ipset s'], `${create('s')}; ${RULE}`);
    await a.sh(update(1, 2));
    await settle();
    await restart(b, update(1, 3));
    await settle();
    test.expect(await members(a)).toEqual(['10.0.0.2', '10.0.0.3']);
    await b.sh(update(1, 3));
    await settle();
    test.expect([await members(a), await members(b)]).toEqual([['10.0.0.3'], ['10.0.0.3']]);
  });

  it('with timeouts is replaced by a swap, also with an empty one', async (test) => {
    const { a, b, settle } = await setSite(test, ['ipset s'], `${create('s')}; ${RULE}`);
    for (const [script, left] of [
      [fill('s', 1), ['10.0.0.1']],
      [update(1, 2), ['10.0.0.2']],
      [update(0), []],
    ]) {
      await a.sh(script);
      await settle();
      test.expect([await members(a), await members(b)]).toEqual([left, left]);
    }
  });

  it.for([400, 8_000])(
    'of %i elements can be swapped by an updater, however often the set is polled',
    async (count, test) => {
      const { a, b, settle } = await setSite(
        test,
        ['ipset s'],
        `${create('s')}; ${fill('s', count)}; ${RULE}`,
      );
      const timer = setInterval(() => a.engine.onMessage({ kind: 'verify', timeoutMs: 0 }), 2);
      await a
        .sh(`for n in $(seq ${24 / slowdown}); do ${update(count, 9)}; done`)
        .finally(() => clearInterval(timer));
      await settle();
      test.expect(await members(b)).toEqual(await members(a));
      test
        .expect([(await members(b)).length, a.reports[0].risksSwaps])
        .toEqual([count, count > 500]);
    },
  );

  it('that is large cannot be swapped while `ipset save` lists it, also without raftwall', async (test) => {
    const { a } = await setSite(test, [], '');
    await a.sh(`${create('s')}; ${create('new')}; ${fill('s', 20_000)}`);
    await test.expect(a.sh('ipset save s | (read line; ipset swap new s)')).rejects.toThrow(/busy/);
  });
});
