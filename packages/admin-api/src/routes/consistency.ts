import type { AdminPort } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';

/** How new an answer must be; part of the query of every read of what is replicated. */
export const consistency = Type.Optional(
  Type.Union([Type.Literal('linearizable'), Type.Literal('local')], {
    description:
      "`linearizable` (default) includes every change committed before the request, and returns 503 without a quorum. `local` reads this node's copy, which may be out of date.",
  }),
);

/** Waits until the node may answer. Rejects with an `RefusalError` (`no-quorum`). */
export async function settle(
  node: Pick<AdminPort, 'barrier'>,
  wanted: 'linearizable' | 'local' | undefined,
): Promise<void> {
  if (wanted !== 'local') await node.barrier();
}
