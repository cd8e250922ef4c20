import type { Tables } from '../../rules/rule-lines.ts';

/** A set or map in which rules look packets up. Those that rules only fill, such as rate-limit meters, decide nothing about a session. */
export interface UsedSet {
  /** `set inet fw paid`, `map ip nat hosts` or `ipset banned`. `ipset` alone stands for all, where the rules do not show the names. */
  readonly name: string;
  /** Its elements can change without an event. */
  readonly isVolatile: boolean;
  /** Every rule that uses it drops the packets that match. */
  readonly isBlocklist: boolean;
}

const nftLookup = /(!= )?(?<!\b(?:add|update|delete) )@([\w./-]+)/g;
const ipsetLookup = /(?:-m set |(?=--map-set ))(! )?(?:--(?:match|map)-set (\S+))?/g;
/** nft shows neither the name of the set nor a negation. */
const ipsetInNft = /\bxt match "?set\b/;
const dropping = /(?: drop| reject(?: with [\w -]+)?)(?: comment ".*")?$| -j (?:DROP|REJECT)\b/;

/** It yields after each line. */
export function* usedSets(tables: Tables): Generator<void, UsedSet[]> {
  const used = new Map<string, UsedSet>();
  for (const [table, lines] of tables) {
    const ofTable = table.startsWith('nft ') ? declaredSets(table.slice(4), lines) : null;
    for (const line of lines) {
      const declared = line.startsWith('-') ? null : ofTable;
      for (const [, negation, name = ''] of line.matchAll(declared ? nftLookup : ipsetLookup)) {
        const set = declared
          ? declared.get(name)
          : { name: `ipset ${name}`.trim(), isVolatile: true };
        if (set === undefined) continue;
        const isBlocklist =
          !negation && dropping.test(line) && used.get(set.name)?.isBlocklist !== false;
        used.set(set.name, { ...set, isBlocklist });
      }
      if (ipsetInNft.test(line))
        used.set('ipset', { name: 'ipset', isVolatile: true, isBlocklist: false });
      yield;
    }
  }
  return [...used.values()];
}

function declaredSets(
  table: string,
  lines: readonly string[],
): Map<string, Omit<UsedSet, 'isBlocklist'>> {
  const sets = new Map<string, Omit<UsedSet, 'isBlocklist'>>();
  const volatile = new Set<string>();
  // Chains are sorted before maps and sets.
  for (const line of lines) {
    const [, kind, name] = /^(set|map) (\S+): /.exec(line) ?? [];
    if (name !== undefined) {
      if (/: (?:flags .*(?:dynamic|timeout)|timeout )/.test(line)) volatile.add(name);
      sets.set(name, { name: `${kind} ${table} ${name}`, isVolatile: volatile.has(name) });
    } else if (line.includes('@')) {
      for (const [, filled] of line.matchAll(/\b(?:add|update|delete) @(\S+)/g))
        volatile.add(filled!);
    }
  }
  return sets;
}

const elementState =
  / (?:(?:timeout|expires|packets|bytes|last used) \w+|counter\b|comment "[^"]*")/g;

/** The elements in the output of `nft list set` or `ipset save`, without timeouts, counters and comments. */
export function* elementsOf(name: string, listing: string): Generator<string> {
  const start = '\telements = {';
  const at = listing.indexOf(start);
  const found = name.startsWith('ipset')
    ? listing.matchAll(name === 'ipset' ? /^add (?!keepalived)(.*)/gm : /^add \S+ (.*)/gm)
    : listing.slice(at < 0 ? listing.length : at + start.length).matchAll(/((?:[^,"}]|"[^"]*")+)/g);
  for (const [, listed = ''] of found) {
    const element = listed.replace(elementState, '').trim();
    if (element !== '') yield element;
  }
}

/** The ipsets in the output of `ipset save` for a `list:set`, named as a `UsedSet` is. */
export function memberSets(name: string, listing: string): string[] {
  if (name === 'ipset' || !/^create \S+ list:set /.test(listing)) return [];
  return Array.from(elementsOf(name, listing), (it) => `ipset ${it.split(' ')[0]}`);
}
