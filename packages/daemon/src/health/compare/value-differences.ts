import { type HealthCode, listText, type Problem, plainText, problem } from '@raftwall/replicator';
import type { Profile, Profiles } from './profile.ts';

/** Of each kind. Further ones appear when these are fixed. */
export const PROBLEMS_MAX = 5;
const clockSpreadMsMax = 1_000;
/** A long value is shown from so many characters before the first difference. */
const contextLength = 120;

const codes: readonly (readonly [RegExp, HealthCode])[] = [
  [/^config /, 'settings-differ'],
  [/^(?:modules NAT )?helpers$/, 'helpers-differ'],
  [
    /\.nf_conntrack_(?:buckets|max|expect_max|acct|timestamp|log_invalid|events)$/,
    'tunings-differ',
  ],
  [/^sysctl /, 'sysctls-differ'],
];

/** By the name of a value, where something else can explain its difference. */
const reasons: readonly (readonly [RegExp, string])[] = [
  [/^config kernel\.apply$|\.nf_conntrack_tcp_be_liberal$/, 'trial'],
  [/^sysctl .*forward(?:ing)?$/, 'forwarding'],
  [/\.rp_filter$/, 'rp-filter'],
  [/\.nf_conntrack_events$/, 'events'],
];

/** The members by their value, in their order. Those without one are left out. */
export function groupsBy(
  profiles: Profiles,
  read: (profile: Profile) => string | undefined,
): [value: string, members: string[]][] {
  const groups = new Map<string, string[]>();
  for (const [id, profile] of profiles) {
    const value = read(profile);
    if (value !== undefined) groups.set(value, [...(groups.get(value) ?? []), id].sort());
  }
  return [...groups];
}

/** Settings, sysctls and helper modules. */
export function valueProblems(profiles: Profiles): Problem[] {
  const names = new Set([...profiles.values()].flatMap(({ values }) => Object.keys(values)));
  const textOf = (name: string): string | null =>
    valuesText(groupsBy(profiles, (it) => it.values[name]));
  const found = [...names].sort().flatMap((name) => {
    const [code, text] = [codes.find(([pattern]) => pattern.test(name))?.[1], textOf(name)];
    // The main switch sets that of every interface.
    const main = name
      .replace(/ipv4\.conf\..*\.forwarding$/, 'ipv4.ip_forward')
      .replace(/conf\..*\.forwarding$/, 'conf.all.forwarding');
    if (code === undefined || text === null || (main !== name && textOf(main) === text)) return [];
    const reason = reasons.find(([pattern]) => pattern.test(name))?.[1];
    const peers = [...profiles.keys()].sort();
    const sides = groupsBy(profiles, (it) => it.values[name]).map(([, members]) => members);
    return problem(code, null, `${name.replace(/^\w+ /, '')}: ${text}.`, { reason, peers, sides });
  });
  return codes.flatMap(([, code]) => found.filter((it) => it.code === code).slice(0, PROBLEMS_MAX));
}

/** `fw1, fw2 have 0; fw3 has 1`, or null if all are the same. */
export function valuesText(groups: readonly [string, string[]][]): string | null {
  if (groups.length < 2) return null;
  const first = groups[0]![0];
  let common = 0;
  while (groups.every(([value]) => value[common] === first[common])) common += 1;
  const from = Math.max(0, common - contextLength);
  return groups
    .map(
      ([value, ids]) =>
        `${ids.join(', ')} ${ids.length === 1 ? 'has' : 'have'} ${from > 0 ? '...' : ''}${plainText(value.slice(from)) || 'none'}`,
    )
    .join('; ');
}

/** The VIPs that only some firewalls have in keepalived.conf. */
export function partialVips(profiles: Profiles): string[] {
  const known = [...profiles.values()].flatMap(({ vips }) => (vips === null ? [] : new Set(vips)));
  const all = new Set(known.flatMap((it) => [...it]));
  return [...all].filter((vip) => known.some((it) => !it.has(vip))).sort();
}

export function vipProblems(profiles: Profiles): Problem[] {
  return partialVips(profiles)
    .slice(0, PROBLEMS_MAX)
    .map((vip) => {
      const groups = new Map(groupsBy(profiles, ({ vips }) => vips?.includes(vip).toString()));
      const [having, lacking] = ['true', 'false'].map((it) => listText(groups.get(it)!));
      return problem(
        'vips-differ',
        null,
        `The VIP ${vip} is in keepalived.conf on ${having}, but not on ${lacking}.`,
        { sides: [...groups.values()] },
      );
    });
}

/** A member's wall clock minus this node's monotonic clock. It is a range, because the answer took time. */
export interface ClockReading {
  readonly id: string;
  readonly minMs: number;
  readonly maxMs: number;
}

export function clockProblems(readings: readonly ClockReading[]): Problem[] {
  const [latest] = readings.toSorted((a, b) => b.minMs - a.minMs);
  const [earliest] = readings.toSorted((a, b) => a.maxMs - b.maxMs);
  if (!latest || !earliest || latest.minMs - earliest.maxMs <= clockSpreadMsMax) return [];
  const seconds = ((latest.minMs - earliest.maxMs) / 1000).toFixed(1);
  return [
    problem(
      'clock-offset',
      null,
      `The clock of ${latest.id} is ${seconds} s ahead of that of ${earliest.id}.`,
    ),
  ];
}
