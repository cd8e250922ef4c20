import { controlAccess } from '../../rules/control-access.ts';
import { type Absent, forwardedRules } from '../../rules/forwarded-rules.ts';
import { interfacesOf } from '../../rules/packet-ranges.ts';
import { bareLine } from '../../rules/rule.ts';
import type { Tables } from '../../rules/rule-lines.ts';
import { type RuleTable, ruleTableOf } from '../../rules/rule-table.ts';
import { unreadExtensions } from '../../rules/unread-rules.ts';
import { absentInterfaces, noneAbsent } from './absent-interfaces.ts';
import { digestOf, type Listing, listingOf } from './listing.ts';
import type { Normalizer } from './normalizer.ts';
import {
  type Forwarded,
  type ForwardedView,
  type Links,
  type Profiles,
  type Texts,
  VIEWS_MAX,
} from './profile.ts';
import { usedSets } from './set-lines.ts';

/** What the views are made from. */
export interface Rules {
  readonly tables: Tables;
  readonly normalizer: Normalizer;
  readonly withVips: readonly string[];
  /** It has virtual servers of IPVS. */
  readonly isDirector: boolean;
}

/** This firewall's `Forwarded`, with the listings that it names. */
export interface OwnForwarded {
  readonly forwarded: Forwarded;
  readonly listings: readonly Listing[];
  /** The parts of these rules that the listings do not show. */
  readonly gaps: readonly string[];
}

/** Raise it when equal rules get another digest. Members of different versions then compare whole tables. */
const version = 1;

function keyOf(absent: Absent): string {
  return digestOf(JSON.stringify([version, absent]));
}

/** The absent interfaces of each view that a firewall offers, by its key. */
export function* neededViews(
  own: Links,
  peers: readonly Links[],
): Generator<void, Map<string, Absent>> {
  const needed = new Map([[keyOf(noneAbsent), noneAbsent]]);
  for (const peer of peers) {
    const absent = absentInterfaces(own, peer);
    if (needed.size < VIEWS_MAX) needed.set(keyOf(absent), absent);
    yield;
  }
  return needed;
}

/** The view with the rules of all interfaces. */
export function wholeView({ views }: Forwarded): ForwardedView | undefined {
  return views[keyOf(noneAbsent)];
}

/** The views that two firewalls have made for each other; null until both have. */
export function mutualViews(
  left: Forwarded,
  right: Forwarded,
): [ForwardedView, ForwardedView] | null {
  const key = keyOf(absentInterfaces(left.links, right.links));
  const [first, second] = [left.views[key], right.views[key]];
  return first && second ? [first, second] : null;
}

/** Whether all firewalls know each other's interfaces. It yields after each pair. */
export function* haveMutualViews(profiles: Profiles): Generator<void, boolean> {
  const all = [...profiles.values()].flatMap((it) => it.forwarded ?? []);
  for (const [at, left] of all.entries()) {
    for (const right of all.slice(0, at)) {
      if (mutualViews(left, right) === null) return false;
      yield;
    }
  }
  return true;
}

/** It yields after each line. */
export function* forwardedOf(
  { tables, normalizer, withVips, isDirector }: Rules,
  networks: Links['networks'],
  peers: readonly Links[],
  bridges: Texts = {},
): Generator<void, OwnForwarded> {
  const parsed = new Map<string, RuleTable>();
  const named = new Set<string>();
  for (const [name, lines] of tables) {
    parsed.set(name, yield* ruleTableOf(name, lines, isDirector));
    for (const { matches } of parsed.get(name)!.forwarded) {
      for (const it of matches.flatMap(interfacesOf)) named.add(it);
      yield;
    }
  }
  const links = { networks, bridges, withVips, named: [...named].sort() };
  const views: Record<string, ForwardedView> = {};
  const listings: Listing[] = [];
  const gaps: string[] = [];
  const isIgnored = (line: string): boolean => normalizer.line(line) === null;
  const shown = (line: string): string | null => {
    const text = normalizer.line(line);
    return text && bareLine(text);
  };
  for (const [key, absent] of yield* neededViews(links, peers)) {
    const reduced = yield* forwardedRules(parsed, absent, (it) => normalizer.line(it));
    const effects: Record<string, string> = {};
    const documents: Record<string, string> = {};
    for (const [name, { digest, lines }] of reduced) {
      listings.push(yield* listingOf(lines, shown));
      const unread = key === keyOf(noneAbsent) ? yield* unreadExtensions(lines, isIgnored) : [];
      if (unread.length > 0)
        gaps.push(`no tool shows the options of ${unread.join(', ')} in ${name}`);
      effects[name] = digest;
      documents[name] = listings.at(-1)!.digest;
    }
    const sets = yield* usedSets(new Map([...reduced].map(([name, it]) => [name, it.lines])));
    views[key] = { effects, tables: documents, sets: sets.map((it) => it.name) };
  }
  const control = yield* controlAccess(parsed, isIgnored);
  return { forwarded: { links, views, control }, listings, gaps };
}
