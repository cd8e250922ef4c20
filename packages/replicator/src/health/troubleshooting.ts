import type { ProblemKind } from './problem-kind.ts';
import { problemKinds } from './problems.ts';

const introduction = `# Troubleshooting

<!-- Generated from packages/replicator/src/health/problems.ts by \`npm run docs -w @raftwall/replicator\`. -->

Run \`raftwall status\` on any firewall, and look up the code of each problem here. Its alert is \`RaftwallProblem\`, unless another is named.
Every warning and error of \`raftwall doctor\` has such a code too. raftwalld runs the same checks all the time, except those marked *doctor only*.

| where | what it shows |
|---|---|
| \`raftwall status\`, \`watch\`, \`doctor\`, the dashboard | each problem, with its cause and remedy |
| \`GET /v1/status\` | \`health.problems\` |
| \`GET /readyz?strict=true\` | 503 while this node is not ready or has a problem with the severity error |
| the log | one line when a problem has lasted a second, and one when it is resolved; the field \`problem\` has the code. None in the first 3 seconds, and none during a shutdown |
| \`/metrics\` | \`raftwall_problem{code,severity,member}\` |

An *error* means that sessions fail, that a failover now could lose some, or that a member is lost. A *warning* means that the cluster works, but needs attention.
A node reports only what it can know: the state of a member that it cannot reach is \`unknown\`.

*Advice* names a setting that a working site may have on purpose. It does not change the verdict, and has no alert. It is in \`status\`, the dashboard, \`health.advice\`, \`raftwall_advice{code,member}\` and the log of that member. \`doctor\` lists it as a warning or an error.

A problem that comes from a counter, such as \`events-lost\`, ends a minute after the counter last rose; \`sync-unprotected\` ends after 5 minutes. Late, unprotected and refused flows within 4 seconds of a failover, an election or a restart leave no problem. The metrics still count them.
`;

function levelOf({ severity, isAdvice, isDoctorOnly }: ProblemKind): string {
  if (isAdvice) return 'advice';
  return isDoctorOnly ? `${severity}, doctor only` : severity;
}

function alertText({ alert }: ProblemKind): string {
  return alert === undefined ? '' : ` Alert: \`${alert}\`.`;
}

/** The text of docs/operations/troubleshooting.md. */
export function troubleshootingPage(): string {
  const kinds = Object.entries(problemKinds);
  const sections = kinds.map(([code, kind]) =>
    [
      `## ${code}`,
      `${kind.title} (${levelOf(kind)}).${alertText(kind)}`,
      `**Cause.** ${kind.cause}`,
      `**Remedy.** ${kind.remedy}`,
    ].join('\n\n'),
  );
  return `${[introduction.trimEnd(), ...sections].join('\n\n')}\n`;
}
