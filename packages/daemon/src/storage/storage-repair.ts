import { rm } from 'node:fs/promises';
import {
  type FileSnapshotDependencies,
  type FileSnapshotOptions,
  FileSnapshotStore,
  isPeersFileDamaged,
  type SnapshotMeta,
  StorageCorruptionError,
  type TcpTransportOptions,
} from 'raft-ts';
import type { Logger } from '../runtime/logger.ts';

interface RepairDependencies extends Partial<FileSnapshotDependencies> {
  readonly logger: Pick<Logger, 'error'>;
  /** Whether checkpoint and log have the whole state, with the members. Called when the log is open. */
  readonly isDispensable: () => boolean;
}

/** Discards a damaged snapshot at the start, if the node can do without it. */
export class RepairingSnapshotStore extends FileSnapshotStore {
  wasDiscarded = false;
  readonly #directory: string;
  readonly #dependencies: RepairDependencies;

  constructor(options: FileSnapshotOptions, dependencies: RepairDependencies) {
    super(options, dependencies);
    this.#directory = options.directory;
    this.#dependencies = dependencies;
  }

  override async open(): Promise<SnapshotMeta | null> {
    const { logger, isDispensable } = this.#dependencies;
    try {
      return await super.open();
    } catch (error) {
      if (!(error instanceof StorageCorruptionError) || !isDispensable()) throw error;
      logger.error(`Rebuilding the snapshot from the table: ${error.message}`);
      await rm(this.#directory, { recursive: true });
      this.wasDiscarded = true;
      return await super.open();
    }
  }
}

/** The transport writes the file again as the members connect. The caller holds the lock of the checkpoint. */
export async function discardDamagedPeers(
  { peersFile }: TcpTransportOptions,
  logger: Pick<Logger, 'error'>,
): Promise<void> {
  if (!peersFile || !(await isPeersFileDamaged(peersFile))) return;
  logger.error(
    `Rebuilding ${peersFile}: it is damaged. This node accepts the data directory that each member has now.`,
  );
  await rm(peersFile);
}
