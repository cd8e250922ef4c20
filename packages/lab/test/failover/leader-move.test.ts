import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import { withCluster } from '../support/with-cluster.ts';

it('no member reports a lost quorum or a lost member while leadership moves', () =>
  withCluster({}, async (cluster) => {
    const codes = new Set<string>();
    let isMoving = true;
    const watches = cluster.firewalls.map(async ({ raftwall }) => {
      const client = new AdminClient(new NodeTransport({ socketPath: raftwall.socket }));
      while (isMoving) {
        const { problems, planned = [] } = (await client.status()).health!;
        // For some seconds after the daemons have started, an election is listed as a part of that start.
        const isStarting = planned.some(({ kind }) => kind === 'start');
        for (const { code, reason, inProgress } of problems) {
          const isPlannedElection = code === 'no-quorum' && reason === 'election' && inProgress;
          if (!(isPlannedElection && isStarting)) codes.add(code);
        }
      }
    });
    try {
      for (let round = 0; round < 6; round += 1) {
        const { id, raftwall } = cluster.firewalls.find((it) => it !== cluster.holder)!;
        await cluster.holder!.raftwall.command(['transfer', id]);
        await expect
          .poll(() => raftwall.status())
          .toMatchObject({ leader: id, health: { severity: 'ok' } });
      }
    } finally {
      isMoving = false;
      await Promise.all(watches);
    }
    expect([...codes].filter((it) => /quorum|unreachable/.test(it))).toEqual([]);
  }));
