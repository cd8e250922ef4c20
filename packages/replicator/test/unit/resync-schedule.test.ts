import { expect, it } from 'vitest';
import { resyncDefaults } from '../../src/base/options.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const { activeIntervalMs, intervalMs } = resyncDefaults;

async function activeNode(flow = flowOf({ protocol: 17 })) {
  const cluster = await activeCluster();
  const { kernel } = cluster.node('fw1');
  kernel.born(flow);
  return { clock: cluster.clock, kernel, dumps: kernel.dumps };
}

it('a round that takes longer than the pause between two is followed by a pause', async () => {
  const { clock, kernel, dumps } = await activeNode();
  const taking = (ms: number) => () => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
  kernel.duringDump = taking(3 * activeIntervalMs);
  kernel.dumpExpectations = taking(500);
  await clock.advance(5 * activeIntervalMs);
  expect(kernel.dumps).toBe(dumps + 1);
  await clock.advance(1.5 * activeIntervalMs);
  expect(kernel.dumps).toBe(dumps + 2);
});

it('rounds go on when the expectations cannot be read', async () => {
  const { clock, kernel, dumps } = await activeNode();
  kernel.dumpExpectations = () => Promise.reject(new Error('no dump'));
  await clock.advance(2.5 * activeIntervalMs);
  expect(kernel.dumps).toBe(dumps + 2);
});

it('an active node with only idle TCP connections resyncs as rarely as a standby', async () => {
  const { clock, kernel, dumps } = await activeNode(flowOf());
  await clock.advance(1.5 * activeIntervalMs);
  expect(kernel.dumps).toBe(dumps + 1);
  await clock.advance(3 * intervalMs);
  expect(kernel.dumps).toBe(dumps + 4);
});

it.each(['born', 'unobserved'] as const)('a flow that is %s ends its rest', async (how) => {
  const { clock, kernel } = await activeNode(flowOf());
  await clock.advance(2.5 * activeIntervalMs);
  const { dumps } = kernel;
  kernel[how](flowOf({ sport: 7 }));
  await clock.advance(1_000);
  expect(kernel.dumps).toBe(dumps + 1);
});
