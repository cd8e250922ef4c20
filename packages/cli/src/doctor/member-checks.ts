import type { NodeStatus, SurveyReport } from '@raftwall/admin-api/client';
import { type Finding, ok, orOk, warning } from '@raftwall/daemon/host-checks';

/** The check under which each result of the daemon's comparison is listed, and the prefix of its host facts. */
export const comparisonChecks: readonly (readonly [
  code: RegExp,
  check: string,
  prefix?: string,
])[] = [
  [/^settings-differ$/, 'members.config', 'config '],
  [/^(sysctls|tunings)-differ$/, 'members.sysctl', 'sysctl '],
  [/^(rules-differ|comparison-incomplete)$/, 'members.ruleset', 'ruleset '],
  [/^helpers-differ$/, 'members.helpers', 'helpers'],
  [/^(sets|blocklists)-differ$/, 'ruleset.dynamic-sets'],
  [/^(vips|interfaces)-differ$/, 'members.vips'],
  [/^clock-offset$/, 'members.clock'],
  [/^nat-ports-/, 'members.nat-ports'],
];

/** Which members were compared, and a line for each comparison without a problem. The problems are part of the health. */
export function surveyChecks({ nodes }: SurveyReport, { health, members }: NodeStatus): Finding[] {
  const isOlder = (node: string): boolean =>
    /^0\.[12]\.0$/.test(members.find(({ id }) => id === node)?.version ?? '');
  const silent = nodes
    .filter(({ node, answered }) => !answered || isOlder(node))
    .map(({ node, answered }) =>
      warning('members.survey', {
        found: answered ? `${node} runs an older release` : `${node} did not report its settings`,
        meaning: 'it was not compared',
        remedy: `check that raftwalld runs on ${node}, in the same version`,
      }),
    );
  const named = nodes.map(({ node }) => node).join(', ');
  const facts = [...new Set(nodes.flatMap((it) => Object.keys(it.facts)))];
  const scopeOf = (prefix: string): string =>
    prefix === 'ruleset ' && health?.advice?.some(({ code }) => code === 'local-difference')
      ? ' for forwarded traffic'
      : '';
  // A daemon that does not know whether sessions are safe compares nothing.
  const passed = (health?.sessionsSafe === undefined ? [] : comparisonChecks)
    .filter(
      ([pattern, check]) =>
        check.startsWith('members.') && !health?.problems.some(({ code }) => pattern.test(code)),
    )
    .map(([, check, prefix]) =>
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
