import type { AdminPort } from '@raftwall/replicator';
import { Type } from '@sinclair/typebox';

/** How new an answer must be; part of the query of every read of what is replicated. */
export const consistency = Type.Optional(
  Type.Union([Type.Literal('linearizable'), Type.Literal('local')], {
    description:
      "`linearizable` (default) includes every change committed before the request, and returns 503 without a quorum. `local` reads this node's copy, which may be out of date. Without a quorum, a firewall that forwards reads flows from its kernel for `local`.",
  }),
);

/** Waits until the node may answer. Rejects with an `RefusalError` (`no-quorum`). */
export async function settle(
  node: Pick<AdminPort, 'barrier'>,
  wanted: 'linearizable' | 'local' | undefined,
): Promise<void> {
  if (wanted !== 'local') await node.barrier();
}

/** The same for a read of flows, which also waits for those that the active node has yet to commit. */
export async function settleFlows(
  node: Pick<AdminPort, 'barrier' | 'waitForNewFlows'>,
  wanted: 'linearizable' | 'local' | undefined,
): Promise<void> {
  await node.waitForNewFlows(wanted === 'local');
  await settle(node, wanted);
}
