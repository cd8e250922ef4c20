import { join } from 'node:path';
import { type Checkpoint, FlowTable } from '@raftwall/flow-table';
import { Checkpointer, ClusterState } from '@raftwall/replicator';
import { checkpointerOptions } from '../part-options.ts';
import { keepBallast, releaseBallastIfFull } from '../storage/ballast.ts';
import { openCheckpoint } from '../storage/checkpoint-opening.ts';
import type { Member, Wiring } from './wiring.ts';

export interface Storage {
  readonly table: FlowTable;
  readonly state: ClusterState;
  readonly checkpoint: Checkpoint;
  /** What the checkpoint contains; the log is replayed behind it. */
  readonly applied: { readonly index: number; readonly term: number };
}

/** @param onOpened runs before the table is loaded */
export async function openStorage(wiring: Wiring, onOpened: () => Promise<void>): Promise<Storage> {
  const table = new FlowTable({}, { nowMs: () => wiring.clock.nowMs() });
  const { dataDir } = wiring.config().node;
  const directory = join(dataDir, 'table');
  await releaseBallastIfFull(dataDir);
  const { store, position } = await openCheckpoint(directory, table, {
    logger: wiring.logger,
    metrics: wiring.metrics.checkpoint,
    onOpened,
  });
  wiring.stops.push(() => store.close());
  await keepBallast(dataDir);
  const applied = { index: position?.appliedIndex ?? 0, term: position?.appliedTerm ?? 0 };
  const state =
    position === null || applied.index === 0
      ? new ClusterState()
      : ClusterState.decode(position.meta);
  return { table: wiring.seams.table(table), state, checkpoint: store, applied };
}

export function makeCheckpointer(
  wiring: Wiring,
  { checkpoint, applied }: Storage,
  member: Member,
): Checkpointer {
  return new Checkpointer(checkpointerOptions(wiring.config()), applied.index, {
    store: checkpoint,
    clock: wiring.clock,
    logger: wiring.logger,
    onFailure: (error) => {
      member.fail(`the checkpoint failed: ${error.message}`);
      wiring.onFailure(error);
    },
  });
}
