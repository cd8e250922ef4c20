import { type Cluster, waitFor } from '../../src/index.ts';

export const isGreen = ({ health }) => health.sessionsSafe;

/** Concurrent tests use it too, and the global `expect.poll` fails in one of them when another has ended. */
export async function waitGreen(cluster: Cluster) {
  const assertGreen = async () => {
    const all = await Promise.all(cluster.powered.map(({ raftwall }) => raftwall.status()));
    const doubts = all.filter((it) => !isGreen(it)).map(({ node, health }) => ({ node, health }));
    if (doubts.length > 0) throw new Error(JSON.stringify(doubts));
  };
  await waitFor('every verdict is green', assertGreen, { timeoutMs: 30_000, intervalMs: 200 });
}
