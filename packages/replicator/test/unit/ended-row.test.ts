import { expect, it } from 'vitest';
import { noteAbsent, noteDeleteDue } from '../../src/replication/flows/row-flags.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

const [SYN_RECV, natTo] = [2, '192.168.1.100'];

it("a promotion does not replace the tuple's next connection by a row whose DESTROY it has seen", async () => {
  const cluster = await activeCluster();
  const { kernel, table, replicator } = cluster.node('fw1');
  const ended = flowOf({ natTo, natPort: 1111 });
  const status = Status.confirmed | Status.seenReply | Status.srcNat;
  const next = flowOf({ natTo, natPort: 2222, state: SYN_RECV, status });
  kernel.born(ended);
  await cluster.clock.advance(5_000);

  // As after a snapshot, when the DESTROY has come between two epochs.
  kernel.vanished(ended);
  noteAbsent(table, table.find(ended));
  noteDeleteDue(table, table.find(ended));
  kernel.unobserved(next);
  replicator.first.parts.promotion.forget();
  replicator.first.dispatch({ kind: 'sequence-lost' });
  await cluster.clock.advance(3_000);

  for (const node of cluster.nodes) expect(node.kernel.get(next).replyL4 & 0xffff).toBe(2222);
});
