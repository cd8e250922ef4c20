import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan, seedFlows, type VrrpMode } from '../../src/index.ts';
import { SEEDED_SOURCE, successorWithAll } from '../support/flows.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

/** Small against what is measured. */
const INTERVAL_MS = 10;
const SESSIONS = 20;
const FLOWS = 10_000;
/** Short sessions that begin and end while the daemon leaves. */
const VISITS_PER_SECOND = 100;
const SERVED_SHARE_MIN = 0.97;
const VISIT_PORT = plan.echoPort + 1;
/**
 * A short session that began in the last milliseconds before the move is in no other kernel, and what it sends again is INVALID there. Those count against
 * the share that is served; they are dropped before rule 5 instead of behind it, so that it counts for the established sessions alone.
 */
const CUT_VISITS = ['sport', 'dport'].map(
  (port) => `-I FORWARD -p tcp --${port} ${VISIT_PORT} -m state --state INVALID -j DROP`,
);
/** Nobody waits for a master-down interval. */
const GAP_MS_MAX = 900;
/** In the modes where leadership moves first. */
const MEDIAN_GAP_MS_MAX = 100;
const TRANSFERS = 7;

/** Moves everything to `target`. @returns the longest gap of a session, in ms; docs/internals/leaving.md has the figures of an idle machine */
async function transfer(cluster: Cluster, sessions: Sessions, target: Firewall): Promise<number> {
  const holder = await cluster.waitActive();
  await sessions.mark();
  await holder.raftwall.command(['transfer', target.id]);
  expect(cluster.holder).toBe(target);
  expect(await cluster.waitActive()).toBe(target);
  const { longestGapMs } = await sessions.traffic.report();
  expect(longestGapMs).toBeLessThan(GAP_MS_MAX);
  return longestGapMs;
}

it.each<VrrpMode>(['follow', 'lead', 'strict'])(
  '%s: raftwall transfer moves leadership and addresses, and no session notices',
  async (mode) => {
    await withCluster({ mode }, async (cluster) => {
      const holder = await cluster.waitActive();
      const target = cluster.firewalls.find((firewall) => firewall !== holder)!;
      const sessions = await Sessions.open(cluster, {
        ...{ sessions: SESSIONS, intervalMs: INTERVAL_MS },
      });
      await tablesAgree(cluster, { timeoutMs: 20_000 });
      const gapsMs = [await transfer(cluster, sessions, target)];
      expect(await target.raftwall.status()).toMatchObject({ leader: target.id, role: 'leader' });
      await sessions.mark();
      // VRRP moves the VIPs some milliseconds apart, so the former MASTER may count INVALID packets.
      await sessions.expectAllSurvive([target]);
      await cluster.waitReady();
      await tablesAgree(cluster);
      while (mode !== 'follow' && gapsMs.length < TRANSFERS) {
        const next = gapsMs.length % 2 === 0 ? target : holder;
        gapsMs.push(await transfer(cluster, sessions, next));
        await cluster.waitReady();
        await tablesAgree(cluster);
      }
      process.stdout.write(`transfer in ${mode}: longest gap ${gapsMs.join(', ')} ms\n`);
      const medianMs = gapsMs.toSorted((a, b) => a - b)[gapsMs.length >> 1];
      if (mode !== 'follow') expect(medianMs).toBeLessThan(MEDIAN_GAP_MS_MAX);
      await sessions.mark();
      await sessions.expectAllSurvive([]);
      await sessions.close();
    });
  },
);

it.each<VrrpMode>(['follow', 'lead', 'strict'])(
  'V4 %s: a clean stop of the active raftwalld under load loses no flow',
  async (mode) => {
    await withCluster({ mode, rules: { extra: CUT_VISITS } }, async (cluster) => {
      const holder = await cluster.waitActive();
      const visitors = await cluster.openSessions({ sessions: 0, echoPort: VISIT_PORT });
      const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
      await tablesAgree(cluster, { timeoutMs: 20_000 });
      const { directory } = cluster;
      // Most of them are not even captured when the daemon is asked to leave.
      await seedFlows(holder.namespace, { count: FLOWS, directory });
      await visitors.visit(VISITS_PER_SECOND);
      await sessions.mark();
      expect(await holder.stopDaemon()).toBe(0);
      const successor = await successorWithAll(cluster, holder, FLOWS);
      const { made, served } = await visitors.leave();
      await visitors.close();
      process.stdout.write(`stop in ${mode}: ${served} of ${made} short sessions were served\n`);
      // All of them on a machine that has time; else the very youngest may be in no other kernel yet.
      expect(served).toBeGreaterThanOrEqual(made * SERVED_SHARE_MIN);
      await sessions.mark();
      await sessions.expectAllSurvive([successor]);
      holder.startRaftwall();
      await cluster.waitReady();
      await tablesAgree(cluster, { source: SEEDED_SOURCE, timeoutMs: 10_000 });
      await sessions.close();
    });
  },
);

it('drain moves everything away before maintenance, and undrain brings the node back as a standby', async () => {
  await withCluster({}, async (cluster) => {
    const holder = cluster.holder!;
    const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
    await tablesAgree(cluster, { timeoutMs: 20_000 });
    await sessions.mark();
    await holder.raftwall.command(['drain']);
    const active = await cluster.waitActive();
    expect(active).not.toBe(holder);
    expect(await holder.raftwall.status()).toMatchObject({
      ready: false,
      notReadyReason: expect.stringMatching(/drained/),
    });
    const transfer = active.raftwall.command(['transfer', holder.id]);
    await expect(transfer).rejects.toThrow(/is not ready/);
    await expect(active.raftwall.command(['transfer', 'fw9'])).rejects.toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('fw9 is not a member'),
    });
    await sessions.expectAllSurvive([active]);
    await holder.raftwall.command(['undrain']);
    await cluster.waitReady();
    expect(cluster.holder).toBe(active);
    await sessions.mark();
    await sessions.expectAllSurvive([active]);
    await sessions.close();
  });
});
