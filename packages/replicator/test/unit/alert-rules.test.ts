import { expect, it } from 'vitest';
import { problemAlerts } from '../../docgen/alerts/problem-alerts.ts';
import { rulesFile } from '../../docgen/alerts/rules-file.ts';
import { problemKinds } from '../../src/health/registry/problems.ts';

it('the alert rules are those of the generator', async () => {
  await expect(rulesFile()).toMatchFileSnapshot(
    '../../../../deploy/prometheus/raftwall-alerts.yml',
  );
});

it('each problem has an alert, and each alert a problem', () => {
  const named = Object.values(problemKinds).map(({ alert }) => alert ?? 'RaftwallProblem');
  expect(new Set(named)).toEqual(new Set(Object.keys(problemAlerts)));
});
