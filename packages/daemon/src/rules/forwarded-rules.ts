import { createHash } from 'node:crypto';
import { addressRange, interfacesOf, type Range, rangesOf } from './packet-ranges.ts';
import { actionWords, bareLine, type Match, type Rule, renamedAction } from './rule.ts';
import { canonicalOrder, type Step } from './rule-order.ts';
import type { RuleTable } from './rule-table.ts';

/** Interfaces whose rules are left out. */
export interface Absent {
  /** As the rules write them. */
  readonly names: readonly string[];
  /** The prefixes of their addresses. */
  readonly networks: readonly string[];
}

/** The part of a table that can affect a forwarded packet. */
export interface ForwardedRules {
  /** Tables with the same digest treat forwarded packets alike. Empty if the table does not affect them. */
  readonly digest: string;
  /** Those lines of the table, also the ignored ones. */
  readonly lines: readonly string[];
}

/** Removes intended differences. @returns null if the line is ignored */
type Normalize = (line: string) => string | null;

interface Context {
  readonly absentNames: ReadonlySet<string>;
  readonly absentNetworks: readonly Range[];
  readonly normalize: Normalize;
  /** The sets and address lists that forwarded packets use. */
  readonly lists: ReadonlySet<string>;
  /** Whether forwarded packets can have a mark. */
  readonly hasMarks: boolean;
}

const markCopy =
  /^(?:meta mark set ct mark|ct mark set meta mark|-j CONNMARK --(?:save|restore)-mark .*)$/;
const markUse = /(?<!\. )mark|mark set|queue/i;
const listName = /(?<=@|--(?:match|add|del|map)-set |--name )[^\s,]+/g;
const listUpdate = /\b(?:add|update|delete) @|-j SET |-m recent /;
const headerUpdate = /(?:addr|port|protocol|nexthdr|,\d+) set |[SD]NPT|\bxt target/;
const vrrpMatch =
  /(?: -p|protocol|l4proto|nexthdr) .*\b(?:112|vrrp|ah)\b| (?:224\.0\.0\.18|ff02::12)\b/;
/** It drops all packets from the address of a firewall. */
const firewallBan = /^(?:-A INPUT -s|chain \S+ ip6? saddr) FIREWALL\S* (?:-j )?(?:drop|reject)/i;
/** nft does not list the family or protocol that `reject with` and `snat ip` imply. */
const conditionalAction = /^reject with (?!icmpx)|^\w+ ip6? /;

/** Reduces each table to the rules that can affect a forwarded packet. A rule that is not understood stays, and keeps its place. */
export function* forwardedRules(
  tables: ReadonlyMap<string, RuleTable>,
  absent: Absent,
  normalize: Normalize,
): Generator<void, Map<string, ForwardedRules>> {
  const lists = new Set<string>();
  // A tunnel marks its own packets, and rules copy that mark to their flows. Without a tunnel, the source of such marks is not known.
  let hasMarks = absent.networks.length === 0;
  for (const { forwarded } of tables.values()) {
    for (const { line, action } of forwarded) {
      for (const name of line.match(listName) ?? []) lists.add(name);
      hasMarks ||= !markCopy.test(action) && markUse.test(bareLine(line));
      yield;
    }
  }
  const absentNetworks = absent.networks.map(addressRange).filter((it) => it !== null);
  const context = {
    absentNames: new Set(absent.names),
    absentNetworks,
    normalize,
    lists,
    hasMarks,
  };
  const reduced = new Map<string, ForwardedRules>();
  for (const [name, table] of tables) reduced.set(name, yield* new Reduction(table, context).run());
  return reduced;
}

/** Of one table. */
class Reduction {
  readonly #table: RuleTable;
  readonly #context: Context;
  readonly #entries: Set<string>;
  /** A digest of its rules stands for the name of a chain, which front ends generate. Empty for a chain without effect. */
  readonly #digests = new Map<string, string>();
  readonly #lines: string[] = [];
  #rewritesHeaders = false;

  constructor(table: RuleTable, context: Context) {
    this.#table = table;
    this.#context = context;
    this.#entries = new Set(table.entries);
  }

  *run(): Generator<void, ForwardedRules> {
    const { chains, forwarded } = this.#table;
    for (const { action } of forwarded) {
      this.#rewritesHeaders ||= headerUpdate.test(action);
      yield;
    }
    const texts: string[] = [];
    const keep = (line: string): void => {
      this.#lines.push(line);
      const text = this.#context.normalize(line);
      if (text !== null) texts.push(bareLine(text));
    };
    for (const name of this.#entries) yield* this.#reduceChain(name);
    for (const [name, { head, rules }] of chains) {
      const digest = this.#digests.get(name);
      if (this.#entries.has(name)) {
        if (digest) texts.push(`${name} ${digest}`);
        if (head !== null && (digest || !head.endsWith('policy accept;'))) keep(head);
      }
      for (const rule of digest === undefined ? rules : []) {
        if (this.#fillsList(rule) || this.#filtersAdverts(rule)) keep(rule.line);
        yield;
      }
    }
    for (const line of yield* this.#usedObjects()) keep(line);
    return { digest: yield* digestOfAll(texts), lines: this.#lines };
  }

  /** A firewall that misses VRRP adverts keeps or takes the VIPs beside the MASTER. */
  #filtersAdverts(rule: Rule): boolean {
    if (this.#isIdle(rule)) return false;
    const namesVrrp = rule.matches.some(({ text }) => vrrpMatch.test(text));
    return namesVrrp || firewallBan.test(bareLine(this.#context.normalize(rule.line) ?? ''));
  }

  /** A packet to the firewall itself can open the way for forwarded ones, as in port knocking. */
  #fillsList(rule: Rule): boolean {
    const words = actionWords(rule);
    return (
      listUpdate.test(words) &&
      (words.match(listName) ?? []).some((it) => this.#context.lists.has(it))
    );
  }

  *#usedObjects(): Generator<void, string[]> {
    const { objects } = this.#table;
    const used = new Set<string>();
    let hasObjectMap = false;
    for (const line of objects.size > 0 ? this.#lines : []) {
      for (const name of bareLine(line).match(/(?<=[@"])[^\s",]+/g) ?? []) used.add(name);
      hasObjectMap ||= line.includes(' map @');
      yield;
    }
    return [...objects].flatMap(([name, lines]) =>
      lines.filter((it) => used.has(name) || (hasObjectMap && !/^(?:set|map) /.test(it))),
    );
  }

  *#reduceChain(name: string): Generator<void, void> {
    if (this.#digests.has(name)) return;
    this.#digests.set(name, name);
    const steps = yield* this.#effectiveSteps(this.#table.chains.get(name)?.rules ?? []);
    while (/^(?:return|-j RETURN)$/.test(steps.at(-1)?.rule.action ?? '')) steps.pop();
    const ordered = yield* canonicalOrder(steps, this.#rewritesHeaders);
    for (const { rule } of ordered) this.#lines.push(rule.line);
    this.#digests.set(name, yield* digestOfAll(ordered.map((it) => it.text)));
  }

  *#effectiveSteps(rules: readonly Rule[]): Generator<void, Step[]> {
    const { normalize } = this.#context;
    const steps: Step[] = [];
    /** The matches of the packets that have left the chain. */
    const gone = new Set<string>();
    for (const rule of rules) {
      yield;
      const matches = rule.matches.map((it) => this.#matchText(it));
      const condition = matches.join('');
      if (this.#isIdle(rule) || ['', condition, ...matches].some((it) => gone.has(it))) continue;
      if (normalize(rule.line) === null) {
        // The chains and sets of an ignored rule are still compared.
        for (const target of rule.targets) this.#entries.add(target);
        this.#lines.push(rule.line);
        continue;
      }
      for (const target of rule.targets) yield* this.#reduceChain(target);
      if (rule.effect === 'jump' && this.#digests.get(rule.targets[0]!) === '') continue;
      const text = `${condition} ${renamedAction(rule, this.#digests)}`;
      steps.push({ rule, text: normalize(text) ?? text });
      if (rule.effect !== 'final') gone.clear();
      else if (!conditionalAction.test(rule.action)) gone.add(condition);
    }
    return steps;
  }

  #matchText(match: Match): string {
    const names = interfacesOf(match).filter((it) => !this.#context.absentNames.has(it));
    return names.length === 0 ? match.text : ` ${match.key} ${names.sort()}`;
  }

  /** Whether it changes nothing, or matches only the packets of absent interfaces. */
  #isIdle(rule: Rule): boolean {
    const { absentNames, absentNetworks, hasMarks } = this.#context;
    if (rule.effect === 'none' || (!hasMarks && markCopy.test(rule.action))) return true;
    const areAbsent = (names: string[]): boolean =>
      names.length > 0 && names.every((it) => absentNames.has(it));
    if (absentNames.size > 0 && rule.matches.map(interfacesOf).some(areAbsent)) return true;
    if (absentNetworks.length === 0) return false;
    const ranges = rangesOf(rule);
    return ['source', 'destination'].some((field) =>
      ranges
        .get(field)
        ?.every(([first, last]) => absentNetworks.some((it) => it[0] <= first && last <= it[1])),
    );
  }
}

function* digestOfAll(texts: readonly string[]): Generator<void, string> {
  const hash = createHash('sha256');
  for (const text of texts) {
    hash.update(`${text}\n`);
    yield;
  }
  return texts.length === 0 ? '' : hash.digest('hex').slice(0, 16);
}
