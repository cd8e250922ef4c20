import { expect, it } from 'vitest';
import {
  problem,
  sampleCoverage,
  sampleStatus,
  silentReport,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { plannedStatus } from '../../../admin-api/test/fixtures/planned-status.ts';
import { surveyChecks } from '../../src/doctor/member-checks.ts';
import { membersText, statusText } from '../../src/output/status-text.ts';
import { verifyText } from '../../src/output/verify-text.ts';
import { reportText } from '../../src/trial/report-text.ts';
import { clusterViewLines } from '../../src/watch/cluster-view.ts';

it('the status on a terminal is coloured, and says what is wrong', () => {
  const status = sampleStatus({
    ready: false,
    notReadyReason: 'no leader named a commit index',
    quorum: false,
    leader: null,
    active: null,
    vrrp: { mode: 'follow', state: 'MASTER', splitVip: true, trackFileValue: 0 },
  });
  const text = statusText(status, { isInteractive: true }, 'verbose');
  expect(text).toContain('ready    \u001b[31mno\u001b[0m: no leader named a commit index\n');
  expect(text).toContain('leader   \u001b[33mnone\u001b[0m (term 3)\n');
  expect(text).toContain('\u001b[31m, split brain: another MASTER is the active node\u001b[0m\n');
});

it('the summary has the reason of a node that is not ready, and no term or index', () => {
  const status = sampleStatus({ ready: false, notReadyReason: 'it is drained' });
  const text = statusText(status, { isInteractive: false });
  expect(text).toMatch(/^ready +no: it is drained$/m);
  expect(text).not.toMatch(/\b(term|epoch|index|commit)\b/);
});

it('the summary has only the advice that may need action', () => {
  const { health, ...rest } = sampleStatus();
  const advice = [
    problem('two-voters', null, 'fw1 and fw2 are a pair without a witness.'),
    problem('kernel-settings', 'fw1', 'nf_conntrack_tcp_loose is 1'),
  ];
  const status = { ...rest, health: { ...health, advice } };
  const codesIn = (view: 'summary' | 'verbose') =>
    statusText(status, { isInteractive: false }, view).match(/(?<=^advice .*\[)[\w-]+/gm);
  expect(codesIn('summary')).toEqual(['kernel-settings']);
  expect(codesIn('verbose')).toEqual(['two-voters', 'kernel-settings']);
});

it('the status shows what passes each firewall, in a routed cluster only', () => {
  const traffic = { forwards: true, packetsPerSecond: 1200, tcpFlows: 70 };
  const members = sampleStatus().members.map((it) => (it.id === 'fw1' ? { ...it, traffic } : it));
  const text = (routed: boolean) =>
    statusText(sampleStatus({ members, routed }), { isInteractive: false });
  expect(text(true)).toMatch(
    /^FIREWALL +FORWARDS +PACKETS\/S +TCP FLOWS\nfw1 +yes +1200 +70\nfw2 +unknown/m,
  );
  expect(text(false)).not.toContain('FORWARDS');
});

it('the status shows the signal to a routing daemon', () => {
  const routing = { announces: 'withdrawn', missingRouters: [], error: null } as const;
  const text = statusText(sampleStatus({ routing }), { isInteractive: false });
  expect(text).toMatch(/^routing +the signal to the routing daemon is withdrawn$/m);
});

it('the status without VRRP says what that means', () => {
  const text = statusText(sampleStatus({ vrrp: null }), { isInteractive: false }, 'verbose');
  expect(text).toContain('vrrp     none: the leader is the active node\n');
});

it('V10 the status of a witness says so, and nothing of VRRP, capture and kernel', () => {
  const status = sampleStatus({ witness: true, role: 'follower', ready: false });
  const text = statusText(status, { isInteractive: false }, 'verbose');
  expect(text).toContain('node    fw1 (witness, follower, cluster edge');
  expect(text).toContain('index   commit 120, applied 120\n');
  expect(text).not.toMatch(/^(vrrp|capture|kernel) /m);
});

it('V10 the members say who the witness is', () => {
  const members = sampleStatus().members.map((it) => ({ ...it, witness: it.id === 'fw2' }));
  expect(membersText(members)).toMatch(/^fw2 .* witness /m);
});

it('nobody is behind of whom a new leader has not heard yet', () => {
  const members = sampleStatus().members.map((it) => ({ ...it, matchIndex: null, behind: null }));
  expect(membersText(members)).toMatch(/^fw2 .* - +- +ok$/m);
  const heard = members.map((it) => ({ ...it, matchIndex: 1, behind: 119 }));
  expect(membersText(heard)).toMatch(/^fw2 .* 119 +- +ok$/m);
});

it.each([
  [1_200, '1 s'],
  [150_000, '150 s'],
  [600_000, '10 min'],
  [4 * 86_400_000, '4 days'],
])('a last contact of %i ms ago has the units of the timeline', (lastContactMs, age) => {
  const members = sampleStatus().members.map((it) => ({ ...it, lastContactMs }));
  expect(membersText(members)).toContain(`; last contact ${age} ago\n`);
});

it('A6 several traffic groups are told apart', () => {
  const [blue] = sampleStatus().groups;
  const red = { ...blue!, name: 'red', active: 'fw2', local: null };
  const text = statusText(sampleStatus({ groups: [blue!, red] }), { isInteractive: false });
  expect(text).toMatch(/^GROUP +ACTIVE +EPOCH +VRRP +READY$/m);
  expect(text).toMatch(/^default +fw1 +2 +MASTER +yes$/m);
  expect(text).toMatch(/^red +fw2 +2 +- +-$/m);
});

it('verify does not call members unequal because one is dead', () => {
  const dead = { ...silentReport, node: 'fw3', connectionError: 'connection refused' };
  const nodes = [{ ...silentReport, answered: true }, dead];
  expect(verifyText({ equal: false, reference: 'fw1', rangesCompared: 0, nodes })).toContain(
    '\nincomplete: fw3 did not answer (connection refused). The members that answered are equal.\n',
  );
});

it('during an upgrade, verify and doctor skip a member of the other release, and say so', () => {
  const old = { ...silentReport, node: 'fw2', skippedVersion: '0.6.0' };
  const nodes = [{ ...silentReport, answered: true }, old];
  expect(verifyText({ equal: true, reference: 'fw1', rangesCompared: 0, nodes })).toContain(
    '\nequal; fw2 was skipped, because it runs 0.6.0\n',
  );

  const members = [{ id: 'fw2', reachable: true, version: '0.6.0' }];
  const silent = { node: 'fw2', answered: false, wallClockMs: 0, facts: {} };
  expect(surveyChecks({ nodes: [silent] }, sampleStatus({ members }))).toContainEqual(
    expect.objectContaining({
      severity: 'skipped',
      found: 'fw2 was not asked for its settings, because it runs 0.6.0',
    }),
  );
});

it('without a quorum it is unknown who is active', () => {
  const text = statusText(sampleStatus({ quorum: false }), { isInteractive: false });
  expect(text).toMatch(/^fw1 +\S+ +\w+ +unknown /m);
});

it('the live view wraps the summary on a narrow terminal', () => {
  const view = { status: sampleStatus(), rates: null, events: [], lost: null };
  const lines = clusterViewLines(view, { rows: 24, columns: 40 }, { isInteractive: false });
  const summary = lines.slice(0, lines.indexOf(''));
  expect(summary.filter(({ length }) => length > 40)).toEqual([]);
  expect(summary.map((it) => it.trim()).join(' ')).toBe(view.status.health?.summary);
});

it.each(['summary', 'live'] as const)(
  'the dead member of a pair is one problem, with its effect below it (%s)',
  (view) => {
    const members = sampleStatus()
      .members.slice(0, 2)
      .map((it) => ({ ...it, reachable: it.id === 'fw1' }));
    const text = statusText(
      sampleStatus({ members, quorum: false }),
      { isInteractive: false },
      view,
    );
    expect(text.match(/^(error|warning| +effect:) .*/gm)).toEqual([
      'error    fw2 is unreachable. [member-unreachable]',
      expect.stringMatching(/^ +effect: No quorum.*\[no-quorum\]$/),
    ]);
    expect(text.includes('members remove fw2 --force')).toBe(view === 'summary');
  },
);

it.each(['summary', 'live'] as const)(
  'V5 planned work is one line, and nothing is red (%s)',
  (view) => {
    const text = statusText(plannedStatus(), { isInteractive: false }, view);
    expect(text.match(/^(error|warning|planned| +effect:) .*/gm)).toEqual([
      'warning  The file has changed. [config-changed]',
      'planned  fw2 restarts. Sessions are not protected meanwhile. Deadline in 20 s.',
    ]);
    expect(statusText(plannedStatus(), { isInteractive: true }, view)).not.toContain('\u001b[31m');
  },
);

it.each([
  [[null], 'A0. Sessions are protected meanwhile. No deadline.'],
  [[null, 9_000, 4_000], 'A0. A1. A2. Sessions are protected meanwhile. Deadline in 4 s.'],
])('V5 the line has the next of the deadlines %j', (deadlines, expected) => {
  const planned = deadlines.map((remainingMs, at) => ({
    kind: 'any',
    member: null,
    message: `A${at}.`,
    remainingMs,
  }));
  const text = statusText(plannedStatus({ planned, sessionsSafe: true }), { isInteractive: false });
  expect(text.match(/^planned.*/gm)).toEqual([`planned  ${expected}`]);
});

it.each([
  { equal: true, replicatedFlowsSafe: false },
  { equal: false, replicatedFlowsSafe: true },
])('verify promises no share with %j', (result) => {
  const report = { reference: 'fw1', rangesCompared: 0, nodes: [], coverage: sampleCoverage() };
  expect(verifyText({ ...report, ...result })).toMatch(
    /^30 of 40 forwarded flows are replicated$/m,
  );
});

it('V7 the trial report shows rates only when they have settled', () => {
  const cost = {
    cpuShare: 0.02,
    memoryBytes: 0,
    diskBytes: 0,
    writtenBytesPerSecond: 25_000,
    canAbort: true,
  };
  const costs = [
    { ...cost, id: 'fw1', seconds: 600, settled: true },
    { ...cost, id: 'fw2', seconds: 5, settled: false },
  ];
  const lists = { lost: [], differences: [], problems: [], advice: [], changes: [], order: [] };
  const share = { share: 1, forwarded: 1, replicated: 1, replicatedFlowsSafe: true };
  const text = reportText({
    node: 'fw1',
    firewalls: [],
    planned: null,
    untested: [],
    costs,
    ...share,
    ...lists,
  });
  expect(text).toMatch(
    /fw1 +2\.0 % of a core .* 2\.2 GB a day +10 min\n +fw2 +- .* - +5 s; rates need/,
  );
});
