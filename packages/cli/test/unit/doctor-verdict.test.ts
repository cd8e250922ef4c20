import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import {
  problem,
  sampleCoverage,
  sampleStatus,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { findingsText } from '../../src/doctor/findings-text.ts';
import { allReachable, examine, type Patient } from '../support/patient.ts';

const troublesOf = async (patient: Patient) =>
  (await examine(patient)).filter(({ severity }) => ['warning', 'error'].includes(severity));
const eventsOff = { 'net.netfilter.nf_conntrack_events': 0 };

it.each([
  ['nat-to-firewall', 1_000, 'error'],
  ['nat-to-firewall', 1, 'warning'],
  ['vip-missing', 500, 'error'],
])('V1 doctor agrees with status on %s for %i of 1,000 flows', async (reason, flows, severity) => {
  const { classes, unreplicated } = sampleCoverage();
  const coverage = sampleCoverage({
    forwarded: 1_000,
    replicated: 1_000 - flows,
    unreplicated: { ...unreplicated, 'nat-to-firewall': 0, [reason]: flows },
    classes: [{ ...classes[0], reason, flows }],
  });
  const expected = [{ code: 'flows-not-replicated', severity }];
  expect(sampleStatus({ coverage, members: allReachable }).health.problems).toMatchObject(expected);
  expect(await troublesOf({ status: { coverage } })).toMatchObject(expected);
});

function joining(member: string): Patient {
  const problems = [problem('track-file-unused', member, 'x'), problem('no-standby', null, 'y')];
  return {
    keepalived: (text) => text.replace('/ready"', '/other"'),
    health: () => ({
      sessionsSafe: false,
      problems: problems.map((it) => ({ ...it, severity: 'warning', inProgress: true })),
      planned: [{ kind: 'join', member, message: `${member} is joining.`, remainingMs: 1 }],
    }),
  };
}

it('V5 planned work is one line, also for what doctor finds itself', async () => {
  expect(findingsText(await troublesOf(joining('fw1')), { isInteractive: false }, 'ok')).toBe(
    'warning  cluster.planned: fw1 is joining. Sessions are not protected meanwhile. [change-in-progress]\n0 errors, 1 warning, 0 passed\n',
  );
});

it.each([
  ['on another member', joining('fw2'), 'track-file-unused'],
  ['that it does not explain', { ...joining('fw1'), sysctls: eventsOff }, 'kernel-events-off'],
])('planned work hides no error %s', async (_, patient, code) => {
  expect(await troublesOf(patient)).toMatchObject([
    { code, severity: 'error' },
    { code: 'change-in-progress' },
  ]);
});

it('is not green while sessions are unprotected, except in a trial', async () => {
  const health = () => ({ sessionsSafe: false });
  expect(await troublesOf({ health })).toMatchObject([{ check: 'cluster.sessions' }]);
  expect(await troublesOf({ health, status: { trial: true } })).toEqual([]);
});

it('waits for the alarm that explains the verdict', async () => {
  let readings = 0;
  const missing = problem('set-missing', 'fw2', 'x');
  const health = () => ({ sessionsSafe: false, problems: readings++ > 15 ? [missing] : [] });
  expect(await troublesOf({ health })).toMatchObject([{ code: 'set-missing', severity: 'error' }]);
});

it("lists a fact once, and keeps another member's that has the same message", async () => {
  const problems = ['fw1', 'fw2'].map((id) => problem('kernel-events-off', id, 'x'));
  expect(await troublesOf({ problems, sysctls: eventsOff })).toMatchObject([
    { check: 'kernel.events' },
    { check: 'daemon.health' },
  ]);
});

it('a warning about the configuration has its own remedy', async () => {
  const config = (text: string) => text.replace(/peers: .*/, 'peers: { insecure: true }');
  expect(await troublesOf({ config })).toMatchObject([
    { found: 'peers.insecure is true', remedy: 'use tls unless the link is private' },
  ]);
});

it('the checks load no native code', () => {
  const script = `process.dlopen = () => process.exit(1);
    import('@raftwall/daemon/host-checks');`;
  expect(() => execFileSync(process.execPath, ['--eval', script])).not.toThrow();
});
