import type { NodeStatus, SurveyReport } from '@raftwall/admin-api/client';
import { checkOf, type Finding, failed, ok, orOk } from '@raftwall/daemon/host-checks';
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
export function surveyChecks({ nodes }: SurveyReport, { health }: NodeStatus): Finding[] {
  const silent = nodes
    .filter(({ answered }) => !answered)
    .map(({ node }) =>
      failed('check-skipped', 'survey', {
        found: `${node} did not report its settings`,
        meaning: 'it was not compared',
        remedy: `check that raftwalld runs on ${node}`,
      }),
    );
  const named = nodes.map(({ node }) => node).join(', ');
  const facts = [...new Set(nodes.flatMap((it) => Object.keys(it.facts)))];
  const scopeOf = (prefix: string): string =>
    prefix === 'ruleset ' && health.advice?.some(({ code }) => code === 'local-difference')
      ? ' for forwarded traffic'
      : '';
  const passed = comparisons
    .filter(([check]) => !health.problems.some((it) => checkOf(it) === check))
    .map(([check, prefix]) =>
      ok(
        check,
        prefix === undefined
          ? 'no conflict between the members'
          : `equal on all members${scopeOf(prefix)} (${facts.filter((it) => it.startsWith(prefix)).length} compared)`,
      ),
    );
  return [
    ...orOk('members.survey', silent, `all members reported their settings: ${named}`),
    ...passed,
  ];
}

/** An untested place is no fault. The failures and the unproven sessions are part of the health. */
export function pathChecks(status: NodeStatus): Finding[] {
  if (status.witness) return [];
  const isFailing = status.members.some(({ paths }) =>
    paths?.findings.some(({ state }) => state === 'fails'),
  );
  const lines = new Set([...(isFailing ? [] : pathLines(status)), ...untestedTexts(status)]);
  return [...lines].map((it) => ok('members.paths', it));
}
