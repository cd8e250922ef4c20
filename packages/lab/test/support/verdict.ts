import { expect } from 'vitest';
import type { Cluster } from '../../src/index.ts';

export const isGreen = ({ health }) => health.sessionsSafe;

export async function waitGreen(cluster: Cluster) {
  const doubts = async () => {
    const all = await Promise.all(cluster.powered.map(({ raftwall }) => raftwall.status()));
    return all.filter((it) => !isGreen(it)).map(({ health }) => health);
  };
  await expect.poll(doubts, { interval: 200 }).toEqual([]);
}
