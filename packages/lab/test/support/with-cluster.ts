import { afterAll, beforeAll, it } from 'vitest';
import { Cluster, type ClusterOptions } from '../../src/index.ts';

/**
 * Runs `scenario` on a cluster of its own, `prepare` before its daemons start. When it fails, the error says what happened when, shows
 * the end of each daemon's log, and names the directory with all logs, which is kept.
 */
export function withCluster(
  options: ClusterOptions,
  scenario: (cluster: Cluster) => Promise<void>,
  prepare: (cluster: Cluster) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  return withMachines(options, async (cluster) => {
    await prepare(cluster);
    await cluster.start();
    await scenario(cluster);
  });
}

/** As {@link withCluster}, but no daemon is started. */
export const withMachines = Cluster.use;

/**
 * One cluster for all tests of a file.
 * @returns a function that defines such a test. They run in order, each on what the one before has left. A failure is reported as by
 * {@link withCluster}, and the tests after it are skipped.
 */
export function sharedCluster(
  options: ClusterOptions,
  start: (cluster: Cluster) => Promise<void> = (cluster) => cluster.start(),
): (name: string, scenario: (cluster: Cluster) => Promise<void>, timeoutMs?: number) => void {
  let cluster: Cluster;
  let isIntact = false;
  // A scenario that times out neither returns nor throws, so the cluster counts as broken while one runs.
  const attempt = async (scenario: (cluster: Cluster) => Promise<void>) => {
    isIntact = false;
    await cluster.attempt(scenario);
    isIntact = true;
  };
  beforeAll(async () => {
    cluster = await Cluster.create(options);
    await attempt(start);
  });
  afterAll(() => cluster?.remove({ keep: !isIntact }));
  return (name, scenario, timeoutMs) =>
    it(
      name,
      async ({ skip }) => {
        skip(!isIntact, 'an earlier test on this cluster failed');
        await attempt(scenario);
      },
      timeoutMs,
    );
}
