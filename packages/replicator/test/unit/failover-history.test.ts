import { expect, it } from 'vitest';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { failoversOf } from '../../src/health/failover-history.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { WatchedNode, watchedCluster } from '../support/watched-cluster.ts';

type Scene = Awaited<ReturnType<typeof watchedCluster>>;

it.each<[string, (scene: Scene) => unknown]>([
  [
    'node-lost',
    ({ cluster, fw1 }) => {
      fw1.node.connected = false;
      cluster.elect('fw3');
    },
  ],
  // It has lost power, and its connection has not timed out yet.
  ['node-lost', ({ fw2 }) => fw2.contacts.set('fw1', { silentMs: 60_000 })],
  [
    'keepalived-stopped',
    ({ fw1 }) => fw1.problems.push(problem('keepalived-stopped', 'fw1', 'stopped')),
  ],
  ['transfer', ({ fw1 }) => void fw1.admin.transfer('fw2').catch(() => undefined)],
  ['drain', ({ fw1 }) => void fw1.admin.drain().catch(() => undefined)],
  ['vrrp-priority', () => undefined],
])(
  'every member has a failover with the cause %s, also after a restart',
  async (cause, provoke) => {
    const scene = await watchedCluster();
    const { clock, fw1, fw2, fw3 } = scene;
    provoke(scene);
    await clock.advance(500);
    fw1.node.setVrrp('BACKUP');
    fw2.node.setVrrp('MASTER');
    await clock.advance(6_000);
    const history = fw3.admin.failovers();
    expect(history).toMatchObject([
      { from: null, to: 'fw1', cause: 'first-start' },
      { from: 'fw1', to: 'fw2', cause, atMs: expect.any(Number), durationMs: expect.any(Number) },
    ]);
    expect(fw2.admin.failovers()).toEqual(history);
    const isUnplanned = ['node-lost', 'keepalived-stopped'].includes(cause);
    expect(fw2.watch.unplannedFailovers).toMatchObject(isUnplanned ? [{ from: 'fw1', cause }] : []);
    expect(fw1.watch.unplannedFailovers).toEqual([]);
    const restarted = ClusterState.decode(fw3.node.state.encode());
    expect(failoversOf(restarted.activations.decided)).toEqual(history);
  },
);

it('the duration runs from MASTER until the node is active', async () => {
  const { cluster, clock, fw1, fw2 } = await watchedCluster();
  cluster.drops = ({ kind }) => kind === CommandKind.activate;
  fw1.node.setVrrp('BACKUP');
  fw2.node.setVrrp('MASTER');
  await clock.advance(700);
  cluster.drops = () => false;
  await clock.advance(3_000);
  const { durationMs } = fw1.admin.failovers()[1]!;
  expect(durationMs).toBeGreaterThanOrEqual(700);
  expect(durationMs).toBeLessThan(900);
});

it('a node that is active only for a moment records the cause all the same', async () => {
  const { cluster, clock, fw1, fw2, fw3 } = await watchedCluster();
  fw1.node.connected = false;
  cluster.elect('fw3');
  fw2.node.setVrrp('MASTER');
  await clock.advance(1);
  fw2.node.setVrrp('BACKUP');
  fw3.node.setVrrp('MASTER');
  await clock.advance(5_000);
  expect(fw3.admin.failovers().slice(1)).toMatchObject([
    { from: 'fw1', to: 'fw2', cause: 'node-lost' },
    { from: 'fw2', to: 'fw3', cause: 'vrrp-priority' },
  ]);
});

it('a restart does not record the activations of the replayed log again', async () => {
  const { cluster, clock, fw1 } = await watchedCluster();
  const before = cluster.commands().filter(({ kind }) => kind === CommandKind.question);
  fw1.node.kill();
  Object.assign(fw1.node, { machine: undefined, state: new ClusterState() });
  await fw1.node.start();
  const { admin } = new WatchedNode(fw1.node, 'follow', () => []);
  await clock.advance(5_000);
  expect(admin.failovers()).toMatchObject([{ to: 'fw1', cause: 'first-start' }]);
  expect(cluster.commands().filter(({ kind }) => kind === CommandKind.question)).toEqual(before);
});

it('refused and repeated activations are no failovers, and each group has its own', () => {
  const decided = [
    ['blue', 'fw1', null],
    ['red', 'fw2', null],
    ['blue', 'fw3', 'epoch-moved'],
    ['blue', 'fw1', null],
    ['blue', 'fw2', null],
  ] as const;
  const history = failoversOf(
    decided.map(([group, node, refusedReason], index) => ({
      index,
      epoch: index,
      group,
      node,
      refusedReason,
    })),
  );
  expect(history.map(({ group, from, to }) => `${group} ${from} ${to}`)).toEqual([
    'blue null fw1',
    'red null fw2',
    'blue fw1 fw2',
  ]);
});

it('a malformed notice changes nothing', async () => {
  const { fw1 } = await watchedCluster();
  const before = fw1.admin.failovers();
  for (const text of ['', '{}', `[${before[0]!.index},"\u001b",1,1,"x"]`]) {
    fw1.node.state.activations.noteTakeover(Buffer.from(text));
  }
  expect(fw1.admin.failovers()).toEqual(before);
});

it('G8 a failover without a quorum is listed at once, and keeps its cause when the quorum returns', async () => {
  const { cluster, clock, fw1, fw2 } = await watchedCluster();
  fw2.contacts.set('fw1', { silentMs: 1_000 });
  cluster.leader = '';
  fw2.node.setVrrp('MASTER');
  expect(fw2.health).toMatchObject({ sessionsSafe: false, carriers: ['fw2'] });
  fw2.contacts.set('fw1', { silentMs: 60_000 });
  await clock.advance(5_000);
  const move = { from: 'fw1', to: 'fw2', cause: 'node-lost' };
  expect(fw2.admin.failovers().slice(1)).toMatchObject([{ ...move, index: 0 }]);
  fw2.contacts.clear();
  fw1.node.setVrrp('BACKUP');
  cluster.elect('fw2');
  await clock.advance(6_000);
  const description = 'fw1 became unreachable. Replication waited 5 s for a quorum.';
  for (const { admin } of [fw1, fw2])
    expect(admin.failovers().slice(1)).toMatchObject([{ ...move, durationMs: null, description }]);
});

it.each([
  ['node-lost', 100],
  ['split-brain', 3_000],
])(
  'the cause is %s if the reports of the former MASTER end %i ms after the takeover',
  async (cause, ms) => {
    const { clock, fw1, fw2 } = await watchedCluster();
    const last = fw1.admin.board.note()!;
    fw1.admin.board.note = () => last;
    fw1.node.setVrrp('BACKUP');
    fw2.node.setVrrp('MASTER');
    await clock.advance(ms);
    fw1.admin.board.note = () => undefined;
    await clock.advance(5_000);
    expect(fw2.admin.failovers().at(-1)).toMatchObject({ to: 'fw2', cause });
  },
);
