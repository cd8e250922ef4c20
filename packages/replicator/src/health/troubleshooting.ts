import { problemKinds } from './problems.ts';

const introduction = `# Troubleshooting

<!-- Generated from packages/replicator/src/health/problems.ts by \`npm run docs -w @raftwall/replicator\`. -->

Run \`raftwall status\` on any firewall. Its first line says who carries the traffic, who can take over, and whether sessions would survive a failure now.
Below it are the current problems, each with a code from this page. \`raftwall doctor\` adds findings that \`status\` and this page lack: about the kernel, the ruleset and keepalived.conf.

| where | what it shows |
|---|---|
| \`raftwall status\`, \`watch\`, \`doctor\`, the dashboard | each problem, with its cause and remedy |
| \`GET /v1/status\` | \`health.problems\` |
| \`GET /readyz?strict=true\` | 503 while this node is not ready or has a problem with the severity error |
| the log | one line when a problem has lasted a second, and one when it is resolved; the field \`problem\` has the code. None in the first 3 seconds, and none during a shutdown |
| \`/metrics\` | \`raftwall_problem{code,severity,member}\` |

An *error* means that sessions fail, that a failover now could lose some, or that a member is lost. A *warning* means that the cluster works, but needs attention.
A node reports only what it can know: the state of a member that it cannot reach is \`unknown\`.
`;

/** The text of docs/operations/troubleshooting.md. */
export function troubleshootingPage(): string {
  const kinds = Object.entries(problemKinds);
  const rows = kinds.map(
    ([code, { severity, title }]) => `| [\`${code}\`](#${code}) | ${severity} | ${title} |`,
  );
  const sections = kinds.map(([code, { severity, title, cause, remedy, alert }]) =>
    [
      `## ${code}`,
      `${title}. Severity: ${severity}. Alert: \`${alert ?? 'RaftwallProblem'}\`.`,
      `**Cause.** ${cause}`,
      `**Remedy.** ${remedy}`,
    ].join('\n\n'),
  );
  const table = ['| code | severity | problem |', '|---|---|---|', ...rows].join('\n');
  return `${[introduction.trimEnd(), table, ...sections].join('\n\n')}\n`;
}
