import { expect, it } from 'vitest';
import { problem, sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { untestedTexts } from '../../src/output/paths-text.ts';
import { statusText } from '../../src/output/status-text.ts';
import { reportText } from '../../src/trial/report-text.ts';
import { allReachable, examine } from '../support/patient.ts';

const vlans = Array.from({ length: 200 }, (_, at) => ({ name: `v${at}`, state: 'untested' }));
const paths = {
  fw1: { interfaces: [{ name: 'lan', state: 'works' }], findings: [] },
  fw2: {
    interfaces: [{ name: 'lan', state: 'fails' }, ...vlans],
    findings: [
      { state: 'fails', subject: 'route', interface: 'lan', network: '10.8.0.0/16', message: 'x' },
      {
        state: 'untested',
        subject: 'interface',
        interface: 'v0',
        network: null,
        message: 'v0 is empty',
      },
    ],
  },
};
const members = allReachable.map((it) => ({ ...it, paths: paths[it.id] }));
const problems = [problem('path-failed', 'fw2', 'fw2 has no route.', { reason: 'route' })];

it('the status has one short line for each firewall', () => {
  const text = statusText(sampleStatus({ members }), { isInteractive: false });
  expect(text.match(/(?<=^paths +)\S.*/gm)).toEqual([
    'fw1: lan working',
    'fw2: route to 10.8.0.0/16 on lan failing; v0, v1, v2 and 197 more untested',
    'fw3 reports no path checks',
  ]);
});

it('doctor has an error for a failure, and no alarm for an untested place', async () => {
  const findings = await examine({ status: { members }, problems });
  expect(findings.filter(({ check }) => check === 'members.paths')).toMatchObject([
    { severity: 'skipped', found: 'v0 is empty' },
    { severity: 'skipped', found: 'fw3 reports no path checks' },
    { severity: 'error', found: 'fw2 has no route.' },
  ]);
});

it('the trial report names failures and untested places', () => {
  const lists = { lost: [], differences: [], advice: [], changes: [], order: [], costs: [] };
  const untested = untestedTexts(sampleStatus({ members }));
  const text = reportText({
    ...lists,
    firewalls: [],
    planned: null,
    share: null,
    problems,
    untested,
  });
  expect(text).toContain(
    'Interfaces and routes:\n  error: fw2 has no route. [path-failed]\n  v0 is empty\n  fw3 reports',
  );
  expect(text).not.toContain('Other problems');
});
