import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, it } from 'vitest';
import { Cluster, type ClusterOptions, type Firewall } from '../../src/index.ts';

const LOG_LINES = 15;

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
export async function withMachines(
  options: ClusterOptions,
  scenario: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await Cluster.create(options);
  try {
    await scenario(cluster);
  } catch (error) {
    const explained = explain(cluster, error);
    cluster.remove({ keep: true });
    throw explained;
  }
  cluster.remove();
}

/**
 * One cluster for all tests of a file.
 * @returns a function that defines such a test. They run in order, each on what the one before has left. A failure is reported as by
 * {@link withCluster}, and the tests after it are skipped.
 */
export function sharedCluster(
  options: ClusterOptions,
  start: (cluster: Cluster) => Promise<void> = (cluster) => cluster.start(),
): (name: string, scenario: (cluster: Cluster) => Promise<void>) => void {
  let cluster: Cluster;
  let isIntact = false;
  // A scenario that times out neither returns nor throws, so the cluster counts as broken while one runs.
  const attempt = async (scenario: (cluster: Cluster) => Promise<void>) => {
    isIntact = false;
    await scenario(cluster).catch((error) => Promise.reject(explain(cluster, error)));
    isIntact = true;
  };
  beforeAll(async () => {
    cluster = await Cluster.create(options);
    await attempt(start);
  });
  afterAll(() => cluster?.remove({ keep: !isIntact }));
  return (name, scenario) =>
    it(name, async ({ skip }) => {
      skip(!isIntact, 'an earlier test on this cluster failed');
      await attempt(scenario);
    });
}

function explain(cluster: Cluster, error: unknown): Error {
  const logs = cluster.firewalls.map((firewall) => endOfLog(cluster, firewall)).join('\n');
  const story = `${cluster.timeline}\n\n${logs}\nlogs and data: ${cluster.directory}`;
  return new Error(`${error instanceof Error ? error.message : error}\n\n${story}`, {
    cause: error,
  });
}

function endOfLog(cluster: Cluster, firewall: Firewall): string {
  try {
    const log = readFileSync(join(cluster.directory, firewall.id, 'run', 'raftwalld.log'), 'utf8');
    return `raftwalld of ${firewall.id}:\n${log.trimEnd().split('\n').slice(-LOG_LINES).join('\n')}\n`;
  } catch {
    return `raftwalld of ${firewall.id}: no log`;
  }
}
