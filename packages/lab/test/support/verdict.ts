import { type Cluster, waitFor } from '../../src/index.ts';

export const isGreen = ({ health }) => health.sessionsSafe;

const isUnproven = ({ health }) => health.protection === 'unproven';

/** Concurrent tests use it too, and the global `expect.poll` fails in one of them when another has ended. */
async function waitVerdict(cluster: Cluster, name: string, fits: (status) => boolean) {
  const assertVerdict = async () => {
    const all = await Promise.all(cluster.powered.map(({ raftwall }) => raftwall.status()));
    const doubts = all.filter((it) => !fits(it)).map(({ node, health }) => ({ node, health }));
    if (doubts.length > 0) throw new Error(JSON.stringify(doubts));
  };
  await waitFor(`every verdict is ${name}`, assertVerdict, { timeoutMs: 30_000, intervalMs: 200 });
}

export const waitGreen = (cluster: Cluster) => waitVerdict(cluster, 'green', isGreen);

export const waitUnproven = (cluster: Cluster) => waitVerdict(cluster, 'unproven', isUnproven);

/** For a site on which a former MASTER may or may not have proven its paths. */
export const waitNoRisk = (cluster: Cluster) =>
  waitVerdict(cluster, 'green or unproven', (it) => isGreen(it) || isUnproven(it));
