import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { problemKinds } from '../../src/health/problems.ts';
import { troubleshootingPage } from '../../src/health/troubleshooting.ts';

it('the troubleshooting page is that of the registry', async () => {
  await expect(troubleshootingPage()).toMatchFileSnapshot(
    '../../../../docs/operations/troubleshooting.md',
  );
});

it('each problem has exactly one alert', () => {
  const rules = readFileSync(
    new URL('../../../../deploy/prometheus/raftwall-alerts.yml', import.meta.url),
    'utf8',
  );
  const own = Object.entries(problemKinds).filter(([, { alert }]) => alert !== undefined);
  for (const [, { alert }] of own) expect(rules).toContain(`- alert: ${alert}\n`);
  const leftOut = /raftwall_problem\{code!~"([^"]+)"/.exec(rules)?.[1]?.split('|');
  expect(leftOut?.sort()).toEqual(own.map(([code]) => code).sort());
});
