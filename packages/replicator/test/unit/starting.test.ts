import { expect, it } from 'vitest';
import { resyncDefaults } from '../../src/base/options.ts';
import { site as copyingSite } from '../support/copying-site.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

it.each([
  ['ready', false],
  ['not ready', true],
])(
  'K9 a standby that was last known as %s waits for no sign of life to become due',
  async (_, isDrained) => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    if (isDrained) fw2.replicator.first.dispatch({ kind: 'drain' });
    await cluster.clock.advance(1_000);
    cluster.node('fw1').kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(10);
    fw2.kill();
    await fw2.start();
    await cluster.clock.advance(500);
    expect(fw2.replicator.first.notReadyReason).toBeNull();
  },
);

it('a kernel that takes long to be filled is not compared again meanwhile', async () => {
  const cluster = await activeCluster();
  const fw2 = cluster.node('fw2');
  const flow = flowOf({ sport: 1 });
  cluster.node('fw1').kernel.born(flow);
  await cluster.clock.advance(100);
  fw2.losePower();
  fw2.kernel.pause();
  const before = fw2.kernel.dumps;
  await fw2.start();
  await cluster.clock.advance(2 * resyncDefaults.intervalMs);
  expect(fw2.kernel.dumps).toBe(before + 1);
  fw2.kernel.resume();
  await cluster.clock.advance(resyncDefaults.intervalMs + 1_000);
  expect(fw2.kernel.has(flow)).toBe(true);
  expect(fw2.kernel.dumps).toBe(before + 2);
});

it('without VRRP, a standby reports an idle connection that opened while its daemon was down', async () => {
  const { clock, fw1, fw2 } = await copyingSite({ vrrpMode: null });
  fw2.kill();
  fw2.kernel.unobserved(flowOf());
  fw2.kernel.forwarded = 3;
  await fw2.start({ vrrpMode: null });
  await clock.advance(20_000);
  expect([fw1, fw2].map(({ kernel }) => kernel.has(flowOf()))).toEqual([true, true]);
});
