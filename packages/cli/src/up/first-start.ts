import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type DaemonConfig, hasRaftLog } from '@raftwall/daemon/config';
import { localKeysFile } from '@raftwall/daemon/setup';
import type { Services } from '../setup/services.ts';
import { daemonState, holdsWithin } from './daemon-state.ts';
import type { UpOptions } from './site.ts';

const pollMs = 500;
/** From the first file of a member's data to its Raft log. */
const logMsMax = 5_000;
/** raftwalld does not answer while it starts, and between its wait and its start as a member. */
const silentMsMax = 60_000;

/**
 * Waits until raftwalld has joined or formed the cluster, and reports what it waits for.
 * @param limitMs For the time in which raftwalld waits for others.
 * @returns false if it still waits, or has exited.
 */
export async function awaitCluster(
  config: DaemonConfig,
  limitMs: number,
  report: (line: string) => void,
): Promise<boolean> {
  let [waitedMs, silentMs, shown] = [0, 0, ''];
  // raftwalld removes that file when it must not join.
  while (
    existsSync(localKeysFile(config.node.dataDir)) &&
    waitedMs < limitMs &&
    silentMs < silentMsMax
  ) {
    const state = await daemonState(config);
    if (state.kind === 'member') return true;
    if (state.kind === 'stopped') silentMs += pollMs;
    else {
      if (state.reason !== shown) report(state.reason);
      [waitedMs, silentMs, shown] = [waitedMs + pollMs, 0, state.reason];
    }
    await sleep(pollMs);
  }
  return false;
}

/**
 * For a check that fails on a member, although the node may join at any moment.
 * @returns Null if it has failed, and the node has joined.
 */
export async function unlessJoined<Result>(
  config: DaemonConfig,
  check: Promise<Result>,
): Promise<Result | null> {
  try {
    return await check;
  } catch (error) {
    const { dataDir } = config.node;
    const mayBeStarting =
      existsSync(localKeysFile(dataDir)) && (await daemonState(config)).kind !== 'waiting';
    if (mayBeStarting && (await holdsWithin(logMsMax, () => hasRaftLog(dataDir)))) return null;
    throw error;
  }
}

/** raftwalld may not edit keepalived's files or start it. So a second run of this command waits for the join. */
export function finishInBackground(services: Services, options: UpOptions): Promise<void> {
  const { root, config, keepalived, keepalivedId, conntrackd } = options;
  const given = { root, config, keepalived, 'keepalived-id': keepalivedId, conntrackd };
  const flags = Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
  const command = [process.argv[1]!, 'up', '--yes', '--when-joined', ...flags];
  return services.runInBackground('raftwall-up', [process.execPath, ...command]);
}
