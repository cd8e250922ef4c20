import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  FileSnapshotStore,
  type Recovery,
  recoverCluster,
  type SnapshotMeta,
  unpackArchive,
} from 'raft-ts';
import type { DaemonConfig } from '../config/options.ts';
import { memberStateNames, sideFileNames } from '../config/state-names.ts';
import { segmentLogOptions, snapshotOptions } from '../part-options.ts';
import { OfflineError } from './errors.ts';
import { allVoters, onlyThis } from './voters.ts';

export interface RestoreOptions {
  /** What `raftwall snapshot save` wrote. */
  readonly file: string;
  /** Only this member votes, and the others join it; else all members of the configuration, each restored from the same file. */
  readonly alone: boolean;
}

/** What a member goes on from. */
export interface Restoration {
  readonly snapshot: SnapshotMeta;
  readonly recovery: Recovery;
}

/**
 * Fills an empty data directory from a backup and makes a cluster of a raised generation out of it (rule L4), which ends every
 * epoch of the old one. The same file and members give the same log, byte for byte, so a whole cluster is restored by restoring
 * each of its members.
 *
 * @throws {OfflineError} If the data directory is not empty.
 * @throws {StorageError} If the file is damaged or another cluster's, or the disk refuses.
 */
export async function restore(
  config: DaemonConfig,
  { file, alone }: RestoreOptions,
): Promise<Restoration> {
  const { clusterId, directory } = segmentLogOptions(config);
  const members = alone ? onlyThis(config) : allVoters(config);
  await assertEmpty(config.node.dataDir);
  // The backup is older than the last sync, so a boot must not take its flows for recent ones.
  for (const name of sideFileNames) await rm(join(config.node.dataDir, name), { force: true });
  const snapshot = await place(config, file);
  const snapshots = new FileSnapshotStore(snapshotOptions(config));
  const recovery = await recoverCluster({ directory, clusterId, members }, { snapshots });
  return { snapshot, recovery };
}

async function assertEmpty(dataDir: string): Promise<void> {
  const names = await readdir(dataDir).catch(() => []);
  const state = names
    .filter((name) => memberStateNames.includes(name))
    .map((name) => join(dataDir, name));
  if (state.length === 0) return;
  throw new OfflineError(
    `${dataDir} is not empty. A backup can only be restored into an empty data directory. Stop raftwalld, move ${state.join(', ')} away and try again`,
  );
}

async function place(config: DaemonConfig, file: string): Promise<SnapshotMeta> {
  const store = new FileSnapshotStore(snapshotOptions(config));
  await store.open();
  try {
    return await unpackArchive({ file, clusterId: config.cluster.name }, store);
  } finally {
    await store.close();
  }
}
