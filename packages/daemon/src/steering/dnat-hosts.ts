import { type Prefix, parsePrefix } from '../config/ip.ts';
import { interfaceRange, interfacesOf, intersects } from '../rules/packet-ranges.ts';
import { actionWords, type Match, type Rule } from '../rules/rule.ts';
import type { RulesetTexts } from '../rules/rule-lines.ts';
import { tablesOf } from '../rules/rule-lines.ts';
import { type RuleTable, ruleTableOf } from '../rules/rule-table.ts';

/** A DNAT rule that packets from inside can reach. */
export interface InsideDnat {
  /** The addresses that it matches, as far as its text has them. null if it matches any. */
  readonly destinations: readonly Prefix[] | null;
  readonly targets: readonly Prefix[];
  readonly sources: readonly Prefix[];
  readonly namesInsideInterface: boolean;
}

const isDnat = /(?:^| )(?:dnat (?:ip6? )?(?:prefix |addr \. port )?to|-j (?:DNAT|NETMAP)) /;
/** Chains can be reached on very many ways. The kernel's findings cover the rules that are left out. */
const visitsMax = 100_000;

/** It yields after each rule. */
export function* insideDnats(
  texts: RulesetTexts,
  inside: readonly string[],
): Generator<void, readonly InsideDnat[]> {
  const found: InsideDnat[] = [];
  let visits = 0;
  function* walk(table: RuleTable, chain: string, outer: readonly Match[]): Generator<void> {
    for (const rule of table.chains.get(chain)?.rules ?? []) {
      if (++visits > visitsMax) return;
      yield;
      if (rule.matches.some((it) => excludes(it, inside))) continue;
      const matches = [...outer, ...rule.matches];
      if (isDnat.test(actionWords(rule))) found.push(dnatOf(rule, matches));
      for (const target of rule.targets) yield* walk(table, target, matches);
    }
  }
  for (const [name, lines] of yield* tablesOf(texts, [])) {
    if (!lines.some((it) => isDnat.test(it))) continue;
    const table = yield* ruleTableOf(name, lines);
    for (const [chain, { head }] of table.chains) {
      if (chain === 'PREROUTING' || head?.includes(' nat hook prerouting '))
        yield* walk(table, chain, []);
    }
  }
  return found;
}

function inputInterfaces(match: Match): readonly string[] {
  return /^-?i/.test(match.key) ? interfacesOf(match) : [];
}

function excludes(match: Match, inside: readonly string[]): boolean {
  const ranges = inputInterfaces(match).map((it) => interfaceRange(it)!);
  return (
    ranges.length > 0 && !ranges.some((it) => inside.some((name) => intersects(it, [name, name])))
  );
}

function dnatOf(rule: Rule, matches: readonly Match[]): InsideDnat {
  const action = actionWords(rule);
  const positive = matches.map(({ text }) => text).filter((it) => !it.includes('!'));
  const limits = [...positive, action].filter((it) => /daddr|-d |dst/.test(it));
  return {
    destinations: limits.length === 0 ? null : prefixesIn(limits.at(-1)!),
    targets: prefixesIn(action),
    sources: positive.filter((it) => /saddr|-s /.test(it)).flatMap(prefixesIn),
    namesInsideInterface: matches.some((it) => inputInterfaces(it).length > 0),
  };
}

function prefixesIn(text: string): Prefix[] {
  const words = text.match(/(?:\d+(?:\.\d+){3}|[\da-f]*(?::[\da-f]*){2,})(?:\/\d+)?/g) ?? [];
  return words.flatMap((it) => parsePrefix(it) ?? []);
}
