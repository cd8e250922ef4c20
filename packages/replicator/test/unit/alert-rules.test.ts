import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { alertKinds } from '../../docgen/alert-kinds.ts';
import { withProblemAlerts } from '../../docgen/alert-rules.ts';
import { problemKinds } from '../../src/health/registry/problems.ts';

it('the alerts for problems are those of the registry', async () => {
  const path = '../../../../deploy/prometheus/raftwall-alerts.yml';
  const file = readFileSync(new URL(path, import.meta.url), 'utf8');
  await expect(withProblemAlerts(file)).toMatchFileSnapshot(path);
});

it('each problem has an alert, and each alert a problem', () => {
  const named = Object.values(problemKinds).map(({ alert }) => alert ?? 'RaftwallProblem');
  expect(new Set(named)).toEqual(new Set(Object.keys(alertKinds)));
});
