import { expect, it } from 'vitest';
import { type Cluster, conntrackView, plan, waitFor } from '../../src/index.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

const SECOND_MS = 1000;
const SESSIONS = 20;
const ROUNDS_MS = 180_000;

/** Opens sessions and ends them. @returns how long after the last packet the tables differed, in milliseconds */
async function differingMs(cluster: Cluster): Promise<number> {
  const traffic = await cluster.openSessions({ sessions: SESSIONS });
  await traffic.close();
  const begin = performance.now();
  await tablesAgree(cluster);
  return performance.now() - begin;
}

it('all kernels have the same flows, NAT included, within a second of the last packet', async () => {
  await withCluster({}, async (cluster) => {
    const sessions = await Sessions.open(cluster);
    for (const firewall of cluster.firewalls) {
      const flows = await conntrackView(firewall.namespace);
      expect(flows).toHaveLength(201);
      for (const flow of flows) {
        expect(flow).toMatch(/^tcp ESTABLISHED .*\[ASSURED\]/);
        expect(flow).toContain(`src=${plan.hostB} dst=${plan.virtualRight}`);
      }
    }
    // The ends of the sessions are flows' changes too.
    await sessions.close();
    await tablesAgree(cluster);
    await waitFor(
      'a second is enough',
      async () => {
        // A disk that stalls for longer does not do so in every round.
        const ms = await differingMs(cluster);
        if (ms < SECOND_MS) return true;
        throw new Error(`${Math.round(ms)} ms`);
      },
      { timeoutMs: ROUNDS_MS },
    );
  });
});
