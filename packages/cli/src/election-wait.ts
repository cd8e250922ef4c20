import { setTimeout as sleep } from 'node:timers/promises';
import type { AdminClient, NodeStatus } from '@raftwall/admin-api/client';

/** An election or a transfer of leadership takes less. */
const electionMs = 2_000;
const pollMs = 100;

/**
 * The status for a command that acts differently without a quorum. Leadership follows the traffic after each move,
 * and no member has a quorum during that election. So this waits for it to end.
 */
export async function statusAfterElection(
  client: AdminClient,
  pause: (ms: number) => Promise<void> = sleep,
): Promise<NodeStatus> {
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const status = await client.status();
    if (status.quorum || waitedMs >= electionMs) return status;
    await pause(pollMs);
  }
}
