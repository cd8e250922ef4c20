import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRows, foundOn, Operation, Source } from '@raftwall/replicator/sets';
import { describe, it } from 'vitest';
import { setSite } from '../support/set-site.ts';
import { slowdown } from '../support/slowdown.ts';

const each = (numbers, lineOf) => numbers.map((it) => lineOf(`10.0.0.${it}`)).join('\n');
const nftAdd = (...numbers) => each(numbers, (it) => `nft add element inet t s { ${it} }`);
const ipsetAdd = (...numbers) => each(numbers, (it) => `ipset add s ${it}`);
const CHAIN = 'chain c { ip saddr @s drop; };';
const DESTROY = 'until ipset -q destroy; do :; done';

const nftFile = {
  name: 'nft inet t s',
  add: nftAdd,
  load: (...numbers) => `nft 'flush ruleset; table inet t { set s { type ipv4_addr; }; ${CHAIN} }
    ${each(numbers, (it) => `add element inet t s { ${it} }`)}'`,
};
const nftScript = {
  ...nftFile,
  load: (...numbers) => `nft flush ruleset; nft add table inet t
    nft 'add set inet t s { type ipv4_addr; }'
    ${nftAdd(...numbers)}
    nft 'table inet t { ${CHAIN} }'`,
};

function ipsetWith(iptables, type = 'hash:ip') {
  const rule = `${iptables} -A FORWARD -m set --match-set s src -j DROP`;
  const restore = (lines) => `${iptables} -F; ${DESTROY}; echo '${lines}' | ipset restore; ${rule}`;
  const load = (...numbers) => restore(`create s ${type}\n${each(numbers, (it) => `add s ${it}`)}`);
  return { name: 'ipset s', add: ipsetAdd, load, restore };
}

const kinds = {
  'a file of nftables': nftFile,
  'single nft commands': nftScript,
  'an ipset with iptables-nft': ipsetWith('iptables-nft'),
  'an ipset with iptables-legacy': ipsetWith('iptables-legacy'),
};

/** The last byte of each element. */
const contents = async (host) =>
  ((await host.sh('nft list sets; ipset save')).match(/(?<=10\.0\.0\.)\d+/g) ?? []).sort().join('');

async function siteOf(test, { name }, script) {
  const site = await setSite(test, [name], script);
  const { a, b, settle } = site;
  const expectBoth = async (elements) => {
    await settle();
    test.expect([await contents(a), await contents(b)]).toEqual([elements, elements]);
  };
  return { ...site, expectBoth };
}

async function reboot(host, script) {
  await host.stop();
  await host.sh(script);
  host.boot += '+';
  host.start();
}

describe('a ban', { concurrent: slowdown === 1 }, () => {
  it.for(Object.keys(kinds))(
    'from before the replication outlasts reloads: %s',
    async (title, test) => {
      const kind = kinds[title];
      const { a, b, expectBoth } = await siteOf(
        test,
        kind,
        `${kind.load(1, 2)}\n${kind.add(8, 9)}`,
      );
      b.shUnseen(kind.load(1, 2));
      await expectBoth('1289');
      test.expect(b.warnings).toEqual([test.expect.stringContaining('put back (elements: 2)')]);
      await a.sh(kind.add(7));
      await expectBoth('12789');
      a.shUnseen(kind.load(1, 3));
      await expectBoth('13789');
    },
  );

  it('that a program has restored at two boots outlasts the next boots, and a reload', async (test) => {
    const { load, add } = nftFile;
    const { a, b, expectBoth } = await siteOf(test, nftFile, load(1));
    await a.sh(add(9));
    for (const script of [`${load(1)}\n${add(9)}`, load(1)]) {
      for (const it of [a, b]) {
        await expectBoth('19');
        await reboot(it, script);
      }
    }
    await expectBoth('19');
    await b.sh(load(1));
    await expectBoth('19');
  });

  it.for([
    ['single nft commands', nftScript],
    ['an ipset with timeouts', ipsetWith('iptables-nft', 'hash:ip timeout 0')],
  ])(
    'right after a script has created the set outlasts the next load: %s',
    async ([, kind], test) => {
      const { a, b, expectBoth } = await siteOf(test, kind, kind.load());
      a.shUnseen(`${kind.load()}\n${kind.add(9)}`);
      await expectBoth('9');
      b.shUnseen(kind.load());
      await expectBoth('9');
    },
  );

  it('that comes while the load of an ipset is still watched outlasts the next load', async (test) => {
    const kind = ipsetWith('iptables-nft');
    const { a, b, expectBoth } = await siteOf(test, kind, kind.load());
    a.shUnseen(kind.load(1));
    await test.expect
      .poll(() => a.reports[0], { interval: 5 })
      .toMatchObject({ isLoading: true, elements: 1 });
    a.shUnseen(kind.add(9));
    await expectBoth('19');
    b.shUnseen(kind.load(2));
    await expectBoth('29');
  });

  it('that a swap has brought outlasts a reload', async (test) => {
    const kind = ipsetWith('iptables-nft');
    const { a, b, expectBoth } = await siteOf(test, kind, kind.load(1));
    await a.sh(
      'ipset create new hash:ip; ipset add new 10.0.0.9; ipset swap new s; ipset destroy new',
    );
    await expectBoth('9');
    b.shUnseen(kind.load(1));
    await expectBoth('19');
  });

  it.for(['iptables-nft', 'iptables-legacy', 'ip6tables-legacy'])(
    'in a list of sets outlasts the restore of an older `ipset save`: %s',
    async (iptables, test) => {
      const kind = ipsetWith(iptables, 'list:set');
      const create = `create in hash:ip\ncreate s list:set\nadd s in\nadd in 10.0.0.1`;
      const { a, b, expectBoth } = await siteOf(test, { name: 'ipset in' }, kind.restore(create));
      const saved = await b.sh('ipset save');
      await a.sh('ipset add in 10.0.0.9');
      await expectBoth('19');
      b.shUnseen(
        kind.restore(saved).replace(DESTROY, `until ipset -q destroy s; do :; done; ${DESTROY}`),
      );
      await expectBoth('19');
    },
  );

  it('outlasts a restore that comes some polls after the rules were deleted', async (test) => {
    const kind = ipsetWith('iptables-nft');
    const { a, b, expectBoth } = await siteOf(test, kind, kind.load(1));
    const saved = await b.sh('ipset save');
    await a.sh(kind.add(9));
    await expectBoth('19');
    await b.sh('iptables-nft -F');
    await expectBoth('19');
    b.shUnseen(kind.restore(saved));
    await expectBoth('19');
  });

  it('outlasts the restore of a set that had no rules when raftwalld started', async (test) => {
    const kind = ipsetWith('iptables-nft');
    const { a, b, expectBoth } = await siteOf(test, kind, 'ipset create s hash:ip');
    const saved = await b.sh('ipset save');
    await a.sh(kind.add(9));
    await expectBoth('9');
    b.shUnseen(kind.restore(saved));
    await expectBoth('9');
  });

  it('that an earlier release has marked as declared outlasts reloads and boots', async (test) => {
    const { load } = nftFile;
    const { a, b, site, expectBoth } = await siteOf(test, nftFile, load());
    const { declared } = site.table.writers.get(a.name);
    const element = {
      value: '',
      expiresMs: Number.POSITIVE_INFINITY,
      timeoutMs: 0,
      tag: Operation.add,
    };
    const sources = [1, Source.swapped, foundOn(b.name)];
    const rows = new Map(
      sources.map((source, at) => [`\n\0\0${String.fromCharCode(7 + at)}`, { ...element, source }]),
    );
    site.commit({
      ...{ node: a.name, run: 'earlier', sequence: 1, atMs: site.table.atMs, wallMs: 0 },
      ...{ declared, set: declared[0], rows: encodeRows(rows) },
    });
    await expectBoth('789');
    await b.sh(load(1));
    await expectBoth('1789');
    const stored = () => [...site.table.sets.get(declared[0]).rows.values()].map((it) => it.source);
    test.expect(stored()).toEqual([...sources, Source.declared]);
    for (const it of [a, b]) {
      await reboot(it, load(1));
      await expectBoth('1789');
    }
    await b.sh(load(1));
    await expectBoth('1789');
  });
});

describe('with iptables-legacy', { concurrent: slowdown === 1 }, () => {
  const kind = ipsetWith('iptables-legacy');

  it('a delete and a swap count, also beside a change of other rules', async (test) => {
    const { a, b, expectBoth } = await siteOf(test, kind, kind.load(1, 2));
    b.shUnseen('iptables-legacy -I FORWARD -p gre; ipset del s 10.0.0.1');
    await expectBoth('2');
    a.shUnseen(
      'iptables-legacy -I FORWARD -p gre; ipset create new hash:ip; ipset swap new s; ipset destroy new',
    );
    await expectBoth('');
  });

  it('a delete counts a second after the rules were loaded again', async (test) => {
    const { b, expectBoth } = await siteOf(test, kind, kind.load(1, 2));
    await b.sh('iptables-legacy-save | iptables-legacy-restore');
    await sleep(1_500 * slowdown);
    await b.sh('ipset del s 10.0.0.1');
    await expectBoth('2');
  });
});

it.runIf(process.env.RAFTWALL_TEST_LONG)(
  'a load whose events overflow their buffer still declares its elements',
  async (test) => {
    const load = (
      from,
    ) => `(echo 'flush ruleset; table inet t { set s { type ipv4_addr; elements = {'
      seq ${from} ${from + 150_000} | awk '{ printf "11.%d.%d.%d,\\n", $1 / 65536, $1 / 256 % 256, $1 % 256 }'
      echo '}; }; ${CHAIN} }') | nft -f -`;
    const { a, b, settle } = await setSite(test, [nftFile.name], nftFile.load());
    a.shUnseen(load(0));
    await settle();
    await a.sh(nftFile.add(9));
    await settle();
    a.shUnseen(nftFile.load(1));
    await settle();
    test.expect((await b.verify())[0].elements).toBe(2);
  },
);
