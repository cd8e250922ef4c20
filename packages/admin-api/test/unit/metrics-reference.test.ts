import { expect, it } from 'vitest';
import { type RegisteredMetric, registeredMetrics } from '../fixtures/whole-registry.ts';

const HEAD = `# Metrics of raftwalld

\`GET /metrics\` returns them in Prometheus text format. Names end with their unit, and only counters end with \`_total\`. Counters
start at 0 when the daemon starts. \`deploy/prometheus\` has alert rules and \`deploy/grafana\` has a dashboard.
[The runbook](../operations/runbook.md) describes the response to each alert.

This page is generated from the code (\`npm run docs\` in \`packages/admin-api\`).
`;

function section(title: string, metrics: readonly RegisteredMetric[]): string {
  const rows = metrics.map(
    ({ name, type, labelNames, help }) =>
      `| \`${name}\` | ${type} | ${labelNames.map((label) => `\`${label}\``).join(', ')} | ${help} |`,
  );
  return `\n## ${title}\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n${rows.join('\n')}\n`;
}

it('the reference page is what the code generates', async () => {
  const all = registeredMetrics();
  const isOwn = ({ name }: RegisteredMetric) => name.startsWith('raftwall_');
  const page = `${HEAD}${section('raftwall', all.filter(isOwn))}${section(
    'The process',
    all.filter((metric) => !isOwn(metric)),
  )}`;
  await expect(page).toMatchFileSnapshot('../../../../docs/reference/metrics.md');
});
