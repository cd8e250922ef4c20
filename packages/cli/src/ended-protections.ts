import type { SettingsResult } from '@raftwall/admin-api/client';

type Lists = Readonly<Record<string, readonly unknown[]>>;
type SetList = readonly { readonly nft?: string; readonly ipset?: string }[];

interface Replication {
  readonly default: string;
  readonly rules: readonly { readonly mode: string }[];
}

/** By section. null is a section that is turned off. */
const judges = {
  sets: (before: SetList | null, after: SetList | null): string[] =>
    without(before, after).map(
      (it) => `the set ${it.nft ?? it.ipset} will no longer be replicated`,
    ),
  steering: (before: Lists | null, after: Lists | null): string[] => {
    const ended = without(Object.values(before ?? {}).flat(), Object.values(after ?? {}).flat());
    return ended.length === 0 ? [] : [`steering ends on ${ended.join(', ')}`];
  },
  'cluster.virtualAddresses': (before: string[] | null, after: string[] | null): string[] => {
    const bare = (vips: string[] | null): string[] =>
      (vips ?? []).map((it) => it.split(/[/ %]/)[0]!);
    return without(bare(before), bare(after)).map((it) => `${it} will no longer be a VIP`);
  },
  'capture.filter': (before: Lists, after: Lists): string[] =>
    Object.entries(after)
      .filter(([key, list]) => Array.isArray(list) && isNarrower(key, before[key] ?? [], list))
      .map(([key]) => `capture.filter.${key} may leave out flows that were replicated`),
  replication: (before: Replication | null, after: Replication | null): string[] =>
    isWeaker(before ?? defaultReplication, after ?? defaultReplication)
      ? ['some flows may get a weaker replication mode']
      : [],
};

const defaultReplication: Replication = { default: 'async', rules: [] };
const modesByStrength = ['none', 'delayed', 'async', 'sync'];

/** The changes after which a failover may lose something that it would have kept. */
export function endedProtections({ differences }: Pick<SettingsResult, 'differences'>): string[] {
  const texts = differences.flatMap(
    ({ section, before, after }) =>
      judges[section as keyof typeof judges]?.(before as never, after as never) ?? [],
  );
  return [...new Set(texts)];
}

/** A list that selects flows admits all of them when it is empty. */
function isNarrower(key: string, before: readonly unknown[], after: readonly unknown[]): boolean {
  if (key.startsWith('ignore')) return without(after, before).length > 0;
  if (after.length === 0 || after.includes('all')) return false;
  return before.length === 0 || without(before, after).length > 0;
}

/**
 * The first rule that matches wins, and the default is the last rule. So a flow can pass from one rule to another, unless the old rule
 * still comes before the new one, or the new one came before the old one already.
 */
function isWeaker(before: Replication, after: Replication): boolean {
  const [old, next] = [rankedRules(before), rankedRules(after)];
  return old.some((from, i) =>
    next.some(
      (to, k) =>
        to.strength < from.strength &&
        next.slice(0, k).every(({ match }) => match !== from.match) &&
        old.slice(0, i).every(({ match }) => match !== to.match),
    ),
  );
}

function rankedRules(section: Replication): { match: string; strength: number }[] {
  return [...section.rules, { mode: section.default }].map(({ mode, ...rest }) => ({
    match: JSON.stringify(rest),
    strength: modesByStrength.indexOf(mode),
  }));
}

function without<Item>(items: readonly Item[] | null, others: readonly Item[] | null): Item[] {
  const known = new Set(others?.map((it) => JSON.stringify(it)));
  return (items ?? []).filter((it) => !known.has(JSON.stringify(it)));
}
