/** What prom-client's metrics have and its types do not tell. */
export interface RegisteredMetric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labelNames: readonly string[];
}

const HEAD = `# Metrics of raftwalld

\`GET /metrics\` returns them in Prometheus text format. Names end with their unit, and only counters end with \`_total\`. Counters
start at 0 when the daemon starts. \`deploy/prometheus\` has alert rules and \`deploy/grafana\` has a dashboard.
[Troubleshooting](../operations/troubleshooting.md#alerts) describes the response to each alert.

This page is generated from the code (\`npm run docs\` in \`packages/admin-api\`).
`;

/** The text of docs/reference/metrics.md. */
export function metricsReference(metrics: readonly RegisteredMetric[]): string {
  const own = metrics.filter(({ name }) => name.startsWith('raftwall_'));
  const others = metrics.filter((metric) => !own.includes(metric));
  return HEAD + section('raftwall', own) + section('The process', others);
}

function section(title: string, metrics: readonly RegisteredMetric[]): string {
  const rows = metrics.map(
    ({ name, type, labelNames, help }) =>
      `| \`${name}\` | ${type} | ${labelNames.map((label) => `\`${label}\``).join(', ')} | ${help} |`,
  );
  return `\n## ${title}\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n${rows.join('\n')}\n`;
}
