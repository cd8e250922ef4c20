import {
  Checkpoint,
  CheckpointDamagedError,
  type CheckpointMetrics,
  discardCheckpoint,
  type FlowTable,
  type LoadedCheckpoint,
  repairCheckpoint,
} from '@raftwall/flow-table';
import type { Logger } from '../runtime/logger.ts';

export interface OpenedCheckpoint {
  readonly store: Checkpoint;
  /** Null for a new or a discarded checkpoint: the log is replayed from its beginning. */
  readonly position: LoadedCheckpoint | null;
}

export interface CheckpointParts {
  readonly logger: Logger;
  readonly metrics: CheckpointMetrics;
  /** The directory is this process's own; what is in it has yet to be read, which may take seconds. May be called twice. */
  readonly onOpened: () => Promise<void>;
}

/**
 * Opens the checkpoint and loads the table from it. One that is damaged is discarded (rule T4) and the log replayed from
 * its beginning, or a snapshot asked for where the log was cut by then.
 */
export async function openCheckpoint(
  directory: string,
  table: FlowTable,
  parts: CheckpointParts,
): Promise<OpenedCheckpoint> {
  try {
    return await openAndLoad(directory, table, parts);
  } catch (error) {
    if (!(error instanceof CheckpointDamagedError)) throw error;
    parts.logger.error({ err: error, directory }, 'the checkpoint is damaged and is discarded');
    await discardCheckpoint(directory);
    return await openAndLoad(directory, table, parts);
  }
}

/** A repair needs no other member, so it also helps a single node, or all nodes after the same accident. */
async function openOrRepair(
  directory: string,
  { metrics, logger }: CheckpointParts,
): Promise<Checkpoint> {
  try {
    return await Checkpoint.open(directory, {}, { metrics });
  } catch (error) {
    if (!(error instanceof CheckpointDamagedError)) throw error;
    logger.error({ err: error, directory }, 'the checkpoint is damaged and is being repaired');
    await repairCheckpoint(directory);
    return await Checkpoint.open(directory, {}, { metrics });
  }
}

async function openAndLoad(
  directory: string,
  table: FlowTable,
  parts: CheckpointParts,
): Promise<OpenedCheckpoint> {
  const store = await openOrRepair(directory, parts);
  try {
    await parts.onOpened();
    return { store, position: await store.load(table) };
  } catch (error) {
    await store.close();
    throw error;
  }
}
