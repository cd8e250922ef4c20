import { isOwnTable } from '../config/table-names.ts';
import { builtInChains, nativePart, type Objects } from './native-part.ts';

/** What the tools of a firewall list. A text is empty if its tool is missing. */
export interface RulesetTexts {
  /** Of `nft --stateless list ruleset`. */
  readonly nft: string;
  /** Of `iptables-save` and its like, by the tool: `iptables`, `ip6tables-legacy`. */
  readonly saved: Readonly<Record<string, string>>;
}

/** The lines of each table, by names such as `nft inet filter` and `iptables nat`. */
export type Tables = ReadonlyMap<string, readonly string[]>;

/** What keepalived adds on a MASTER for `no_accept`, if it does not use ipsets. */
const vipRule =
  /^-A (?:INPUT -d|OUTPUT -s) ([^\s/]+)\/(?:32|128)(?: -[io] \S+)? (?:-j DROP|-p (?:ipv6-icmp|58) .*-j ACCEPT)$/;

/** Splits the listings into tables. Chains are sorted by name, and rules keep their order. It yields after each line. */
export function* tablesOf(texts: RulesetTexts, vips: readonly string[]): Generator<void, Tables> {
  const linesOf = (objects: Objects): string[] =>
    [...objects.keys()]
      .sort()
      .flatMap((name) => objects.get(name)!.filter((it) => !isBlockEnd(it)));
  return new Map(Array.from(yield* objectsOf(texts, vips), ([name, it]) => [name, linesOf(it)]));
}

/** Whether a line of `objectsOf` ends an anonymous chain. */
export function isBlockEnd(line: string): boolean {
  return line.endsWith(': }');
}

/** The lines of each table by chain or other object, in the order of the listings. It yields after each line. */
export function* objectsOf(
  { nft, saved }: RulesetTexts,
  vips: readonly string[],
): Generator<void, Map<string, Objects>> {
  const tables = yield* nftTables(nft);
  for (const [tool, text] of Object.entries(saved)) {
    // `iptables` is the legacy tool itself here.
    if (`${tool}-legacy` in saved && !text.includes('(nf_tables)')) continue;
    for (const [name, chains] of yield* savedTables(text, vips)) {
      // nft lists the tables of iptables-nft too.
      const nftName = `nft ${tool.replace('tables', '')} ${name}`;
      const listed = tables.get(nftName);
      // iptables-save does not show that a table is turned off.
      if (listed && isDormant(listed)) continue;
      const hasHiddenChains = text.includes(`# Table \`${name}' contains incompatible`);
      const native = listed && (yield* nativePart(listed, chains, hasHiddenChains));
      if (native?.size) tables.set(nftName, native);
      else tables.delete(nftName);
      // A rule without one of its matches must not be taken for the real one.
      for (const it of builtInChains) if (native?.has(`chain ${it}`)) chains.delete(it);
      tables.set(`${tool} ${name}`, chains);
    }
  }
  return tables;
}

export function isDormant(objects: Objects): boolean {
  return objects.get('')?.some((it) => /^flags .*\bdormant\b/.test(it)) ?? false;
}

function* savedTables(
  text: string,
  vips: readonly string[],
): Generator<void, Map<string, Objects>> {
  const tables = new Map<string, Objects>();
  let chains: Objects = new Map();
  for (const [listed] of text.matchAll(/^[*:-].*/gm)) {
    const line = listed.replace(/ \[\d+:\d+\]$/, '').trim();
    const isKeepalived =
      line.includes('--match-set keepalived') || vips.includes(vipRule.exec(line)?.[1] ?? '');
    if (line.startsWith('*')) {
      chains = new Map();
      tables.set(line.slice(1), chains);
    } else if (!isKeepalived && !/^:\S+ ACCEPT$/.test(line)) {
      // A chain that accepts everything is the same as none.
      add(
        chains,
        /^(?::|-A )(\S+)/.exec(line)?.[1] ?? '',
        line.replace(/^:(\S+) DROP$/, '-P $1 DROP'),
      );
    }
    yield;
  }
  return tables;
}

function* nftTables(text: string): Generator<void, Map<string, Objects>> {
  const tables = new Map<string, Objects>();
  let objects: Objects = new Map();
  let object = '';
  for (const [listed] of text.matchAll(/^[^#\n].*/gm)) {
    const [, family, table] = /^table (\S+) (\S+) \{/.exec(listed) ?? [];
    const line = listed
      .trim()
      .replace(/ # count \d+$|\t# count \d+$/, '')
      .replace(/\bcounter packets \d+ bytes \d+/g, 'counter');
    if (table !== undefined) {
      objects = new Map();
      const isOwn = table === 'keepalived' || isOwnTable(table);
      if (!isOwn) tables.set(`nft ${family} ${table}`, objects);
    } else if (/^\t\S.* \{$/.test(listed)) object = line.slice(0, -2);
    else if (listed === '\t}') object = '';
    else if (line === '}' && object.startsWith('chain ')) add(objects, object, `${object}: }`);
    else if (!/^(?:\}|packets \d+ bytes \d+|)$/.test(line))
      add(objects, object, object ? `${object}: ${line}` : line);
    yield;
  }
  return tables;
}

function add(objects: Objects, name: string, line: string): void {
  const lines = objects.get(name) ?? [];
  lines.push(line);
  objects.set(name, lines);
}
