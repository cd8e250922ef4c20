import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..');
const read = (file: string) => readFileSync(join(root, file), 'utf8');

/** The names of metrics as the reference page lists them, with the series that a histogram makes. */
function existingSeries(): ReadonlySet<string> {
  const rows = [...read('docs/reference/metrics.md').matchAll(/^\| `(\w+)` \| (\w+) \|/gm)];
  const series = rows.flatMap(([, name = '', type]) =>
    type === 'histogram' ? ['_bucket', '_sum', '_count'].map((end) => name + end) : [name],
  );
  return new Set(series);
}

/** Names in PromQL that can only be metrics. */
function metricsIn(expression: string): readonly string[] {
  return [...expression.matchAll(/\b(raftwall|process|nodejs)_\w+/g)].map(([name]) => name);
}

const alerts = read('deploy/prometheus/raftwall-alerts.yml');
const alertNames = [...alerts.matchAll(/- alert: (\w+)/g)].map(([, name = '']) => name);

describe('alert rules', () => {
  it('promtool takes them, and each fires and is silent as its unit tests say', () => {
    // Otherwise promtool spends much of its time on garbage collection.
    const env = { ...process.env, GOGC: '400' };
    const options = { cwd: join(root, 'deploy/prometheus'), env, encoding: 'utf8' } as const;
    for (const args of [
      ['check', 'rules', 'raftwall-alerts.yml'],
      ['test', 'rules', 'raftwall-alerts.test.yml'],
    ]) {
      const { status, stdout, stderr, error } = spawnSync('promtool', args, options);
      expect(error).toBeUndefined();
      expect({ status, output: stdout + stderr }).toMatchObject({ status: 0 });
    }
  }, 60_000);

  it('each has a unit test in which it fires and one in which it is silent', () => {
    const tests = read('deploy/prometheus/raftwall-alerts.test.yml');
    for (const name of alertNames) {
      expect(tests).toContain(`name: ${name} fires\n`);
      expect(tests).toContain(`name: ${name} is silent on a healthy cluster\n`);
    }
  });

  it('each is on the troubleshooting page, and that page has none that does not exist', () => {
    const page = read('docs/operations/troubleshooting.md');
    const named = [...page.matchAll(/^(?:### |\| `)(Raftwall\w+)/gm)].map(([, name]) => name);
    // That one links to the page by the code of the problem.
    const expected = alertNames.filter((name) => name !== 'RaftwallProblem');
    expect(new Set(named)).toEqual(new Set(expected));
    const links = alerts.match(/runbook_url: .*\/operations\/troubleshooting\.md#/g);
    expect(links).toHaveLength(alertNames.length);
  });

  it('are all that the inhibit rules name, and those stay within a cluster', () => {
    const [, ...rules] = read('deploy/prometheus/raftwall-alertmanager.yml').split('- source_');
    expect(rules).not.toEqual([]);
    for (const rule of rules) {
      expect(rule).toContain('equal: [job, cluster');
      const names = [...rule.matchAll(/"Raftwall\(?([\w|]+)/g)].flatMap(([, it = '']) =>
        it.split('|'),
      );
      for (const name of names) expect(alertNames).toContain(`Raftwall${name}`);
    }
  });

  it('use only metrics that exist', () => {
    const existing = existingSeries();
    const expressions = [...alerts.matchAll(/^ +expr: (.*)$/gm)].map(([, text = '']) => text);
    expect(expressions).toHaveLength(alerts.match(/- (alert|record): /g)!.length);
    for (const name of expressions.flatMap(metricsIn)) expect(existing).toContain(name);
  });
});

interface Panel {
  readonly title: string;
  readonly type: string;
  readonly targets?: readonly { readonly expr: string; readonly instant?: boolean }[];
}

describe('the Grafana dashboard', () => {
  const { panels, templating } = JSON.parse(read('deploy/grafana/raftwall.json')) as {
    readonly panels: readonly Panel[];
    readonly templating: { readonly list: readonly { readonly query: string }[] };
  };

  it('shows the present state in its single values, and one cluster in every panel', () => {
    for (const { title, type, targets = [] } of panels) {
      for (const { expr, instant } of targets) {
        if (type === 'stat') expect(instant, title).toBe(true);
        for (const selector of expr.match(/\{.*?\}/g)!)
          expect(selector).toContain('cluster="$cluster"');
      }
    }
  });

  it('uses only metrics that exist, each panel at least one', () => {
    const existing = existingSeries();
    const charts = panels.filter(({ targets }) => targets !== undefined);
    expect(charts.length).toBeGreaterThan(15);
    for (const { title, targets = [] } of charts) {
      const used = targets.flatMap(({ expr }) => metricsIn(expr));
      expect(used.length, title).toBeGreaterThanOrEqual(targets.length);
      for (const name of used) expect(existing, title).toContain(name);
    }
    for (const { query } of templating.list) {
      for (const name of metricsIn(query)) expect(existing).toContain(name);
    }
  });
});
