// Debian 13's nft is first in PATH, and Debian 12's is installed.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { Normalizer } from '../../../daemon/src/health/compare/normalizer.ts';
import { elementsOf } from '../../../daemon/src/health/compare/set-lines.ts';
import { tablesOf } from '../../../daemon/src/rules/rule-lines.ts';
import { inSlices } from '../../../daemon/src/runtime/pacing.ts';
import {
  ERROR,
  listed,
  problemsOf,
  worst,
} from '../../../daemon/test/support/compared-firewalls.ts';
import type { Cluster, Firewall } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';

const OLD = '/usr/sbin/nft';
const NEW = execFileSync('sh', ['-c', 'command -v nft'], { encoding: 'utf8' }).trim();
const corpus = readFileSync(join(import.meta.dirname, 'nft-versions.nft'), 'utf8');
const normalizer = new Normalizer({ addresses: [], ignore: [] });

/** What one version lists in a new network namespace, after it has loaded `rules` and `script` has run. */
function loadedBy(program: string, rules: string, script = '') {
  const lists = [`${program} -s -t list ruleset`, `${program} -s list ruleset`, 'iptables-save'];
  const [, nft = '', withElements = '', iptables = ''] = listed(
    `${program} -f - <<'END'\n${rules}\nEND\n${script}\n${lists.map((it) => `echo ===; ${it} 2>/dev/null`).join('\n')}`,
  ).split('===\n');
  return { nft, withElements, saved: { iptables } };
}

type Loaded = ReturnType<typeof loadedBy>;

async function linesOf(loaded: Loaded) {
  const printed = await inSlices(tablesOf(loaded, []));
  return { printed, canonical: await inSlices(normalizer.tables(printed)) };
}

function setsOf({ withElements }: Loaded): Record<string, string[]> {
  const sets = withElements.matchAll(/^\t((?:set|map) \S+) \{$.*?^\t\}$/gms);
  const all = Array.from(sets, ([text, name = '']) => {
    const listing = `table inet corpus {\n${text}\n}\n`;
    return [name, [...normalizer.elements(elementsOf(name, listing), listing)]] as const;
  });
  return Object.fromEntries(all.filter(([, elements]) => elements.length > 0));
}

const forwarding = (rules: string): string =>
  `table inet fw { chain forward { type filter hook forward priority 1; ${rules}; }; }`;

it('the two programs are nft 1.0 and a later one', () => {
  const [older, newer] = [OLD, NEW].map((it) => execFileSync(it, ['--version']).toString());
  expect(older).toMatch(/ v1\.0\./);
  expect(newer).not.toMatch(/ v1\.0\./);
});

describe('U7: the same file, loaded by each version', () => {
  let older: Loaded;
  let newer: Loaded;
  beforeAll(() => {
    [older, newer] = [loadedBy(OLD, corpus), loadedBy(NEW, corpus)];
  });

  it('has the same lines, and no difference', async () => {
    const [left, right] = [await linesOf(older), await linesOf(newer)];
    expect(left.printed).not.toEqual(right.printed);
    expect(left.canonical).toEqual(right.canonical);
    expect(await problemsOf(older, newer)).not.toContainEqual(
      expect.objectContaining({ message: expect.stringContaining('The rules of') }),
    );
  });

  it('has the same elements', () => {
    expect(Object.keys(setsOf(older)).length).toBeGreaterThan(20);
    expect(setsOf(older)).toEqual(setsOf(newer));
  });

  it('has a canonical form that means the same to nft', async () => {
    // nft 1.1.3 refuses its own listing of the hours over midnight.
    const rulesOf = (tables: ReadonlyMap<string, readonly string[]>): string[] =>
      tables
        .get('nft inet corpus')!
        .flatMap((it) => /^chain rules: (?!meta hour)(.*)/.exec(it)?.[1] ?? []);
    const reloaded = async (tables: ReadonlyMap<string, readonly string[]>) => {
      const again = `${corpus}\nflush chain inet corpus rules\ntable inet corpus { chain rules {\n${rulesOf(tables).join('\n')}\n}; }`;
      const { printed } = await linesOf(loadedBy(NEW, again));
      // The order in a list of flags depends on the kernel's hash.
      return rulesOf(printed).map((it) => it.split(/,? /).sort().join(' '));
    };
    const [{ canonical }, { printed }] = [await linesOf(older), await linesOf(newer)];
    expect(await reloaded(canonical)).toEqual(await reloaded(printed));
  });
});

it('U7: the tables of iptables-nft are equal', async () => {
  const script = [
    '-A FORWARD -p tcp --syn -m limit --limit 10/second -j ACCEPT',
    '-A FORWARD -p tcp --tcp-flags SYN,FIN SYN,FIN -m comment --comment scan -j DROP',
    '-A FORWARD -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT',
    '-A FORWARD -p icmp --icmp-type fragmentation-needed -j ACCEPT',
    '-A FORWARD -m mark --mark 0x10000/0xffff0000 -p udp -m multiport --dports 1,5:9 -j REJECT',
    '-A FORWARD -f -j DROP',
    '-t mangle -A FORWARD -p tcp --tcp-flags SYN,RST SYN -j TCPMSS --clamp-mss-to-pmtu',
    '-t mangle -A PREROUTING -j CONNMARK --restore-mark',
    '-t nat -A OUTPUT -p tcp --dport 80 -j DNAT --to-destination 10.0.0.1:8080',
    '-t nat -A POSTROUTING -s 10.0.0.0/8 ! -o eth1 -j MASQUERADE',
  ].map((it) => `iptables ${it}`);
  const [older, newer] = [OLD, NEW].map((it) => loadedBy(it, '', script.join('\n')));
  expect(await problemsOf(older!, newer!)).toEqual([]);
});

it.each([
  ['limit rate 10/second accept', 'limit rate 10/second burst 50 packets accept'],
  ['tcp flags & (syn | ack) == syn drop', 'tcp flags & (syn | ack) != syn drop'],
  ['tcp flags & (syn | ack) == syn drop', 'tcp flags & (syn | rst) == syn drop'],
  [
    'meter m { ip saddr limit rate 1/second } drop',
    'meter m { ip daddr limit rate 1/second } drop',
  ],
  ['meter m size 9 { ip saddr ct count 2 } drop', 'meter m size 10 { ip saddr ct count 2 } drop'],
  ['meta mark & 0xffff0000 == 0x10000 drop', 'meta mark & 0xffff8000 == 0x10000 drop'],
  ['icmp code port-unreachable drop', 'icmp code 4 drop'],
  ['@ih,4,3 2 drop', '@ih,3,3 2 drop'],
  ['meta hour != "06:00"-"22:00" drop', 'meta hour "06:00"-"22:00" drop'],
  ['iifname vmap { a : drop, b : accept }', 'iifname vmap { b : drop, a : accept }'],
])('U7: `%s` differs from `%s`', async (left, right) => {
  expect(await worst(loadedBy(OLD, forwarding(left)), loadedBy(NEW, forwarding(right)))).toBe(
    ERROR,
  );
});

it('an entry of comparison.ignore matches the rule as nft prints it', async () => {
  const common = 'ct state invalid drop';
  const plain = { ...loadedBy(NEW, forwarding(common)), ignore: ['syn / syn,ack'] };
  const more = loadedBy(OLD, forwarding(`${common}; tcp flags & (syn | ack) == syn drop`));
  expect(await problemsOf(plain, { ...more, ignore: plain.ignore })).toEqual([]);
});

it('U7: a pair with both versions has equal rules and can be drained, until a rule differs', () => {
  const rules = `table inet fw { set codes { type icmp_code; elements = { 1, 3 }; }; }
${forwarding(`icmp code @codes limit rate 10/second accept
  tcp flags & (syn | fin) == syn | fin drop
  tcp dport 4711 meter flood { ip saddr timeout 1m limit rate over 10/second } drop`)}`;
  const environment = (directory: string) =>
    directory.endsWith('fw1') ? { PATH: `/usr/sbin:${process.env['PATH']}` } : {};
  const codesOf = async ({ raftwall }: Firewall): Promise<string[]> => {
    const { problems, advice = [] } = JSON.parse(await raftwall.read('/v1/status')).health;
    return [...problems, ...advice].map(({ code }) => code).filter((it) => /differ/.test(it));
  };
  const prepare = async (cluster: Cluster) => {
    await cluster.firewall('fw1').namespace.exec(OLD, [rules]);
    await cluster.firewall('fw2').namespace.exec(NEW, [rules]);
  };
  const scenario = async ({ firewalls, holder }: Cluster) => {
    // The comparison shows a difference within that time.
    await delay(6_000);
    expect(await Promise.all(firewalls.map(codesOf))).toEqual([[], []]);
    await holder!.raftwall.command(['drain']);
    await firewalls[1]!.namespace.exec(NEW, ['add rule inet fw forward limit rate 9/second drop']);
    for (const it of firewalls) await expect.poll(() => codesOf(it)).toEqual([ERROR]);
  };
  return withCluster({ firewalls: 2, environment }, scenario, prepare);
});
