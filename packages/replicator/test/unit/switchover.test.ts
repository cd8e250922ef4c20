import { describe, expect, it } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin, type AdminOptions } from '../../src/operator/admin.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';

const transferTimeoutMs = 5_000;

function transfer(
  { replicator }: FakeNode,
  target: string,
  vrrpMode: AdminOptions['vrrpMode'] = 'follow',
): Promise<unknown> {
  const admin = new Admin({ vrrpMode, transferTimeoutMs }, replicator);
  return admin.transfer(target).then(
    () => 'done',
    (error: unknown) => error,
  );
}

/** fw1 is active; the kernel of fw2 is level, and the log does not know it yet. */
async function withUnheardTarget(): Promise<FakeCluster> {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.drops = (command) => command.kind === CommandKind.synced && command.node === 'fw2';
  await cluster.start();
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(300);
  return cluster;
}

describe('a move to a member that is not ready', () => {
  it('waits until its kernel is level', async () => {
    const cluster = await withUnheardTarget();
    const moved = transfer(cluster.node('fw1'), 'fw2');
    await cluster.clock.advance(3_000);
    expect(cluster.commands().some(({ kind }) => kind === CommandKind.handover)).toBe(false);
    cluster.drops = () => false;
    await cluster.clock.advance(500);
    cluster.node('fw1').setVrrp('BACKUP');
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(500);
    expect(await moved).toBe('done');
  });

  it('is the only command meanwhile', async () => {
    const cluster = await withUnheardTarget();
    const admin = new Admin(
      { vrrpMode: 'follow', transferTimeoutMs },
      cluster.node('fw1').replicator,
    );
    void admin.transfer('fw2').catch(() => undefined);
    await cluster.clock.advance(500);
    await expect(admin.transfer('fw3')).rejects.toMatchObject({ code: 'busy' });
  });

  it('is refused when its kernel does not become level in time', async () => {
    const cluster = await withUnheardTarget();
    const refused = transfer(cluster.node('fw1'), 'fw2');
    await cluster.clock.advance(transferTimeoutMs + 100);
    expect(await refused).toMatchObject({
      code: 'not-ready',
      message: 'the kernel of fw2 is not in sync with the table yet, or it is drained',
    });
  });

  it('waits for its word that it is ready again, and not long: it may be drained', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    const drained = fw2.replicator.drain();
    await cluster.clock.advance(500);
    await drained;
    const refused = transfer(cluster.node('fw1'), 'fw2');
    await cluster.clock.advance(2_100);
    expect(await refused).toMatchObject({
      code: 'not-ready',
      message: 'fw2 is not ready; raftwall status shows the reason',
    });
    const moved = transfer(cluster.node('fw1'), 'fw2');
    fw2.replicator.undrain();
    await cluster.clock.advance(500);
    cluster.node('fw1').setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(500);
    expect(await moved).toBe('done');
  });

  it('V10 is refused at once when it is a witness', async () => {
    const cluster = await new FakeCluster(['fw1', 'fw2', 'w'], ['w']).start();
    expect(await transfer(cluster.node('fw1'), 'w')).toMatchObject({
      code: 'not-ready',
      message: 'w is a witness, which carries no traffic',
    });
  });
});

it('without VRRP a move ends when the new leader is the active node', async () => {
  const cluster = await activeCluster();
  const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
  let isOver = false;
  const moved = transfer(fw1, 'fw2', null).finally(() => {
    isOver = true;
  });
  await cluster.clock.advance(500);
  expect([cluster.leader, isOver]).toEqual(['fw2', false]);
  // Its role is what the activity follows there.
  fw1.setVrrp('BACKUP');
  fw2.setVrrp('MASTER');
  await cluster.clock.advance(500);
  expect(await moved).toBe('done');
  expect(fw1.state.group('default').node).toBe('fw2');
});
