import { expect, it } from 'vitest';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { OwnPlans } from '../../src/health/facts/own-plans.ts';
import { causeOf } from '../../src/health/failover-cause.ts';
import { failoversOf } from '../../src/health/failover-history.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

it('M2 a shutdown is no lost node, and its record outlasts a long wait for the log', async () => {
  const { cluster, clock, fw1, fw2, fw3 } = await watchedCluster();
  cluster.drops = ({ kind }) => kind === CommandKind.question;
  fw1.node.setVrrp('STOP');
  await clock.advance(600);
  fw2.node.setVrrp('MASTER');
  await clock.advance(2_000);
  fw1.watch.announce('stop');
  fw1.node.connected = false;
  cluster.elect('fw3');
  await clock.advance(40_000);
  const failover = fw2.admin.failovers().at(-1);
  expect(failover.description).toBe(
    'keepalived and raftwalld were stopped on fw1, as in a shutdown.',
  );
  expect(failover.outageMs).toBeGreaterThanOrEqual(590);
  expect(failover.outageMs).toBeLessThanOrEqual(850);
  cluster.drops = () => false;
  await clock.advance(31_000);
  const restarted = ClusterState.decode(fw3.node.state.encode());
  expect(failoversOf(restarted.activations.decided).at(-1)).toEqual(failover);
});

it.each([
  ['a power loss has an outage', 3_000, null, expect.closeTo(3_100, -3)],
  ['a member link that failed long before shows none', 20_000, null, null],
  [
    'nor does a dead daemon, whose kernel forwards',
    3_000,
    { code: 'ECONNREFUSED', reason: 'network' },
    null,
  ],
])('%s', async (_, silentMs, failure, outageMs) => {
  const { cluster, clock, fw1, fw2 } = await watchedCluster();
  fw1.node.connected = false;
  fw2.contacts.set('fw1', { failure });
  cluster.elect('fw3');
  await clock.advance(silentMs);
  fw2.node.setVrrp('MASTER');
  await clock.advance(5_000);
  expect(fw2.admin.failovers().at(-1)).toMatchObject({ cause: 'node-lost', outageMs });
});

it.each([
  [{}, { text: 'eth0 is dead.', outageMs: 2_000 }],
  [{ workedAgoMs: null }, { text: 'eth0 is dead.', outageMs: null }],
  [{ seenAgoMs: 8_000 }, { text: 'fw1 was not ready: it is full.' }],
  [{ groups: ['red'] }, { text: 'fw1 was not ready: it is full.' }],
])('a failed path with %o', (change, found) => {
  const pathFault = {
    groups: ['blue'],
    message: 'eth0 is dead',
    seenAgoMs: 0,
    workedAgoMs: 3_000,
    ...change,
  };
  const report = { vrrp: {}, problems: [], notReadyReason: 'it is full', pathFault };
  const status = { members: [{ id: 'fw1', reachable: true }], vrrp: { mode: 'follow' } };
  const move = { from: 'fw1', group: 'blue', plan: null, masterAtMs: 0, activeAtMs: 0, gapMs: 100 };
  const facts = { ...move, status, last: { report, atMs: 1_000 } };
  expect(causeOf(facts, 1_000)).toEqual({ cause: 'not-ready', ...found });
});

it('a start after a crash is not planned', () => {
  expect(new OwnPlans(0).current(true, 0)).toEqual(['start']);
  expect(new OwnPlans(0, true).current(true, 0)).toEqual([]);
});
