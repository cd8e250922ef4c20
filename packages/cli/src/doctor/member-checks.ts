import type { NodeStatus, SurveyReport } from '@raftwall/admin-api/client';
import { checkOf, type Finding, failed, ok, orOk, skipped } from '@raftwall/daemon/host-checks';
import { pathLines, untestedTexts } from '../output/paths-text.ts';

/** The comparisons that get a line when they pass, each with the prefix of the host facts that it counts. */
const comparisons: readonly (readonly [check: string, prefix?: string])[] = [
  ['members.config', 'config '],
  ['members.sysctl', 'sysctl '],
  ['members.ruleset', 'ruleset '],
  ['members.helpers', 'helpers'],
  ['members.vips'],
  ['members.clock'],
  ['members.nat-ports'],
];

/** Which members were compared, and a line for each comparison without a problem. The problems are part of the health. */
export function surveyChecks({ nodes }: SurveyReport, status: NodeStatus): Finding[] {
  const { health } = status;
  const gap = comparisonGap(nodes, status);
  const silent = nodes
    .filter(({ answered }) => !answered)
    .map(({ node }) => silenceOf(node, status));
  const named = nodes.map(({ node }) => node).join(', ');
  const facts = [...new Set(nodes.flatMap((it) => Object.keys(it.facts)))];
  const scopeOf = (prefix: string): string =>
    prefix === 'ruleset ' && health.advice?.some(({ code }) => code === 'local-difference')
      ? ' for forwarded traffic'
      : '';
  const passedText = (prefix: string | undefined): string =>
    prefix === undefined
      ? 'no conflict between the members'
      : `equal on all members${scopeOf(prefix)} (${facts.filter((it) => it.startsWith(prefix)).length} compared)`;
  const passed = comparisons
    .filter(([check]) => !health.problems.some((it) => checkOf(it) === check))
    .map(([check, prefix]) => (gap === null ? ok(check, passedText(prefix)) : skipped(check, gap)));
  return [
    ...orOk('members.survey', silent, `all members reported their settings: ${named}`),
    ...passed,
  ];
}

/** During an upgrade, a member of the other release does not know the request. */
function silenceOf(node: string, status: NodeStatus): Finding {
  const { reachable, version } = status.members.find(({ id }) => id === node) ?? {};
  if (reachable && version && version !== status.version)
    return skipped(
      'members.survey',
      `${node} was not asked for its settings, because it runs ${version}`,
    );
  return failed('check-skipped', 'survey', {
    found: `${node} did not report its settings`,
    meaning: 'it was not compared',
    remedy: `check that raftwalld runs on ${node}`,
  });
}

/** Why a comparison without a problem has not passed; null if it has. */
function comparisonGap(
  nodes: SurveyReport['nodes'],
  { members, health }: NodeStatus,
): string | null {
  if (members.length < 2) return 'there is no other member to compare with';
  const unread = health.problems.filter(
    ({ code, reason }) => code === 'comparison-incomplete' && reason !== 'unreadable',
  );
  const missing = new Set([
    ...nodes.filter(({ answered }) => !answered).map(({ node }) => node),
    ...unread.flatMap(({ member }) => member ?? []),
  ]);
  return missing.size === 0 ? null : `not compared with ${[...missing].join(', ')}`;
}

/** An untested place is no fault. The failures and the unproven sessions are part of the health. */
export function pathChecks(status: NodeStatus): Finding[] {
  if (status.witness) return [];
  const isFailing = status.members.some(({ paths }) =>
    paths?.findings.some(({ state }) => state === 'fails'),
  );
  const untested = new Set(untestedTexts(status));
  const lines = new Set([...(isFailing ? [] : pathLines(status)), ...untested]);
  const isUntested = (line: string): boolean => untested.has(line) || / untested\b/.test(line);
  return [...lines].map((it) => (isUntested(it) ? skipped : ok)('members.paths', it));
}
