import { expect, it } from 'vitest';
import { reconcilerDefaults } from '../../src/options.ts';
import { activeCluster } from '../support/fake-cluster.ts';

const { activeIntervalMs } = reconcilerDefaults;

async function activeNode() {
  const cluster = await activeCluster();
  const { kernel } = cluster.node('fw1');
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
