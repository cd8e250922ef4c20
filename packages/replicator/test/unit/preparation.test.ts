import { describe, expect, it } from 'vitest';
import { activityDefaults } from '../../src/base/options.ts';
import { CommandKind, decodeCommand, encodeCommand } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import { activeCluster, type FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const { prepareMs } = activityDefaults;

const transfer = ({ replicator }: FakeNode, target: string): Promise<void> =>
  new Admin({ vrrpMode: 'follow', transferTimeoutMs: 5_000 }, replicator).transfer(target);

const moveTo = (cluster: FakeCluster, target: string): void => {
  for (const node of cluster.nodes) node.setVrrp(node.id === target ? 'MASTER' : 'BACKUP');
};

const files = (cluster: FakeCluster): number[] => cluster.nodes.map(({ trackFile }) => trackFile);

describe('before addresses are moved on purpose', () => {
  it('the target has in its kernel what was just captured, however slow that is', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const flow = flowOf({ sport: 7 });
    fw2.kernel.pause();
    fw1.kernel.born(flow);
    const moved = transfer(fw1, 'fw2');
    await cluster.clock.advance(prepareMs / 2);
    expect([fw2.kernel.has(flow), fw1.trackFile]).toEqual([false, 1]);
    fw2.kernel.resume();
    await cluster.clock.advance(100);
    expect([fw2.kernel.has(flow), fw1.trackFile]).toEqual([true, 0]);
    moveTo(cluster, 'fw2');
    await cluster.clock.advance(200);
    await moved;
  });

  it('what the active node has captured comes into the log first', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
    fw1.kernel.born(flowOf({ sport: 7 }));
    const moved = transfer(fw2, 'fw2');
    await cluster.clock.advance(prepareMs / 2);
    expect(files(cluster)).toEqual([1, 1, 0]);
    cluster.drops = () => false;
    await cluster.clock.advance(200);
    expect(fw2.kernel.has(flowOf({ sport: 7 }))).toBe(true);
    expect(files(cluster)).toEqual([0, 1, 0]);
    moveTo(cluster, 'fw2');
    await cluster.clock.advance(200);
    await moved;
  });

  it('the others say 0 to VRRP before the active node does: it would choose one of them', async () => {
    const cluster = await activeCluster();
    const fw3 = cluster.node('fw3');
    fw3.deaf = true;
    const moved = transfer(cluster.node('fw1'), 'fw2');
    await cluster.clock.advance(prepareMs / 2);
    expect(files(cluster)).toEqual([1, 1, 1]);
    fw3.deaf = false;
    fw3.catchUp();
    await cluster.clock.advance(100);
    expect(files(cluster)).toEqual([0, 1, 0]);
    moveTo(cluster, 'fw2');
    await cluster.clock.advance(200);
    await moved;
    expect(files(cluster)).toEqual([1, 1, 1]);
  });

  it('a quorum that is missing for a moment is waited for, and a longer time without one refuses the move', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.connected = false;
    const refused = expect(transfer(fw1, 'fw2')).rejects.toMatchObject({ code: 'no-quorum' });
    await cluster.clock.advance(2_500);
    await refused;
    const moved = transfer(fw1, 'fw2');
    await cluster.clock.advance(500);
    fw1.connected = true;
    fw1.catchUp();
    await cluster.clock.advance(200);
    moveTo(cluster, 'fw2');
    await cluster.clock.advance(200);
    await moved;
  });

  it('a target that does not become level is refused, and nothing is moved', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw2.kernel.pause();
    fw1.kernel.born(flowOf());
    const refused = expect(transfer(fw1, 'fw2')).rejects.toMatchObject({ code: 'not-ready' });
    await cluster.clock.advance(prepareMs + 100);
    await refused;
    await cluster.clock.advance(activityDefaults.handoverMs);
    expect(fw1.written.at(-1)).toBe(1);
    // The target is seconds behind by now.
    expect(files(cluster)).toEqual([1, 0, 1]);
    expect(cluster.commands().some(({ kind }) => kind === CommandKind.handover)).toBe(false);
  });

  it('who has stepped back for another target does not when it is the target itself', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
    fw2.kernel.pause();
    fw1.kernel.born(flowOf());
    const refused = expect(transfer(fw1, 'fw2')).rejects.toMatchObject({ code: 'not-ready' });
    await cluster.clock.advance(prepareMs + 100);
    await refused;
    expect(fw3.trackFile).toBe(0);
    fw2.kernel.resume();
    const moved = transfer(fw1, 'fw3');
    await cluster.clock.advance(100);
    expect(files(cluster)).toEqual([0, 0, 1]);
    moveTo(cluster, 'fw3');
    await cluster.clock.advance(200);
    await moved;
  });

  it('one move at a time: another one is refused, and does not disturb the first', async () => {
    const cluster = await activeCluster();
    const { replicator } = cluster.node('fw1');
    const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 5_000 }, replicator);
    const moved = admin.transfer('fw2');
    await expect(admin.transfer('fw3')).rejects.toMatchObject({ code: 'busy' });
    await cluster.clock.advance(100);
    expect(files(cluster)).toEqual([0, 1, 0]);
    moveTo(cluster, 'fw2');
    await cluster.clock.advance(200);
    await moved;
    const back = admin.transfer('fw1');
    await cluster.clock.advance(100);
    moveTo(cluster, 'fw1');
    await cluster.clock.advance(200);
    await back;
  });

  it.each([CommandKind.prepare, CommandKind.handover])(
    'a log that does not take the word (%i) is no unexpected error',
    async (lost) => {
      const cluster = await activeCluster();
      cluster.drops = ({ kind }) => kind === lost;
      const refused = expect(transfer(cluster.node('fw1'), 'fw2')).rejects.toMatchObject({
        code: 'no-quorum',
        message: expect.stringMatching(/^the request was not committed in time/),
      });
      await cluster.clock.advance(prepareMs + 100);
      await refused;
    },
  );
});

it('V4 leaving: the address is given up when another kernel has all flows', async () => {
  const cluster = await activeCluster();
  const [fw1, fw2, fw3] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
  fw2.kernel.pause();
  fw3.kernel.pause();
  fw1.kernel.born(flowOf());
  const left = fw1.replicator.leave();
  await cluster.clock.advance(prepareMs / 2);
  expect(fw1.trackFile).toBe(1);
  fw2.kernel.resume();
  fw3.kernel.resume();
  await cluster.clock.advance(100);
  expect(files(cluster)).toEqual([0, 1, 1]);
  moveTo(cluster, 'fw3');
  await cluster.clock.advance(200);
  await left;
  expect(fw3.kernel.has(flowOf())).toBe(true);
});

it('the commands of a move go through the log unchanged', () => {
  const commands = [
    { kind: CommandKind.handover, group: 'blue', target: 'fw2' },
    { kind: CommandKind.prepare, request: 'a1', group: 'blue', targets: ['fw2', 'fw3'] },
    { kind: CommandKind.prepared, request: 'a1', group: 'blue', node: 'fw3' },
  ] as const;
  for (const command of commands) expect(decodeCommand(encodeCommand(command))).toEqual(command);
});
