import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import {
  type Cluster,
  conntrackView,
  type Firewall,
  frozenDaemon,
  seedFlows,
  waitFor,
} from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { CHURN_SOURCE, churn } from '../support/churn.ts';
import { SEEDED_SOURCE, seededCount } from '../support/flows.ts';
import { metricOf } from '../support/metric.ts';
import { oneWriter, sameActivations } from '../support/one-writer.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

const MISSED = 100;
const BURST = 20_000;
const REFUSED = 'raftwall_apply_refused_operations_total{reason="stale-epoch"}';

/**
 * A daemon that wakes still takes itself for the leader, and the batches that it appends to its own log are overwritten. Only a batch
 * that it makes between hearing of the new leader and applying the new epoch can be refused. Some freezes have no such batch.
 */
const FREEZES_MAX = 8;

/**
 * Freezes the active raftwalld in the middle of a burst of flows: some are committed, others on their way from its kernel. keepalived
 * is killed, and leaves the addresses there: a daemon that hears of their loss gives its epoch up before it sends anything.
 */
async function freezeInBurst(victim: Firewall): Promise<void> {
  // A standby hands over only its kernel's own entries. `conntrack` makes liberal ones, which look like copies.
  const seeding = churn(victim, { perSecond: 2 * BURST, seconds: 0.5, lifeMs: 0, strict: true });
  await waitFor(
    'the first flows are committed',
    async () => ((await victim.raftwall.status()).flows > 0 ? true : null),
    { intervalMs: 1 },
  );
  victim.raftwall.signal('SIGSTOP');
  await victim.keepalived.kill();
  await seeding;
}

/** Waits until all others name one of them as the active node. @returns how many flows its table has */
async function deposed(cluster: Cluster, victim: Firewall): Promise<number> {
  const others = cluster.firewalls.filter((firewall) => firewall !== victim);
  return waitFor(`another node than ${victim.id} is active`, async () => {
    const all = await Promise.all(others.map(({ raftwall }) => raftwall.status()));
    const [{ active, flows }] = all as [(typeof all)[number]];
    return active !== victim.id && all.every((it) => it.active === active) ? flows : null;
  });
}

/**
 * Freezes the active raftwalld until another one is active, and checks that all members then agree and have every flow.
 * @returns how many of its batches each member has refused
 */
async function wakeDeposedDaemon(cluster: Cluster): Promise<number> {
  const victim = cluster.holder!;
  await freezeInBurst(victim);
  const committed = await deposed(cluster, victim);
  expect(committed).toBeLessThan(BURST);
  victim.raftwall.signal('SIGCONT');
  await waitFor('it knows that another node is active', async () =>
    (await victim.raftwall.status()).active === victim.id ? null : true,
  );
  victim.startKeepalived();
  await cluster.waitReady();
  expect(await oneWriter(cluster)).not.toBe(victim);
  await sameActivations(cluster);
  // Its batches are refused, and it hands those flows to the new active node instead (rule K18).
  const burst = { source: CHURN_SOURCE };
  for (const { namespace } of cluster.firewalls)
    await expect.poll(async () => (await conntrackView(namespace, burst)).length).toBe(BURST);
  await tablesAgree(cluster, burst);
  const refused = await Promise.all(cluster.firewalls.map((it) => metricOf(it, REFUSED)));
  expect(new Set(refused).size, `refused: ${refused}`).toBe(1);
  return refused[0]!;
}

it('the active raftwalld is frozen for 5 s: no session is cut, and it commits what it missed', async () => {
  // With the look at the sign of life the addresses would move after some six seconds.
  await withCluster({ checksLiveness: false }, async (cluster) => {
    const victim = cluster.holder!;
    const sessions = await Sessions.open(cluster, { sessions: 50 });
    const mend = await frozenDaemon.inject({ cluster, victim, outageMs: 5000 });
    await sessions.mark();
    // Flows that begin while nobody listens.
    await seedFlows(victim.namespace, { count: MISSED, directory: cluster.directory });
    await mend();
    await cluster.waitReady();
    await cluster.waitActive();
    await tablesAgree(cluster, { source: SEEDED_SOURCE });
    expect(await seededCount(victim)).toBe(MISSED);
    await sessions.expectAllSurvive();
    expect(cluster.holder).toBe(victim);
    await sessions.close();
  });
});

it('A1 A3 the active raftwalld is frozen and deposed: what it sends when it wakes is refused on all members alike', async () => {
  let refused = 0;
  for (let freezes = 0; freezes < FREEZES_MAX && refused === 0; freezes += 1) {
    await withCluster({}, async (cluster) => {
      refused = await wakeDeposedDaemon(cluster);
    });
  }
  expect(refused, `refused batches in ${FREEZES_MAX} freezes`).toBeGreaterThan(0);
});

it("sessions that open while the MASTER's raftwalld is dead go on when it is back, although the VIPs have left", async () => {
  await withCluster({ rules: { extra: [DROP_INVALID_INPUT] } }, async (cluster) => {
    const victim = cluster.holder!;
    await victim.killDaemon();
    const traffic = await cluster.openSessions({ sessions: 50 });
    // The server repeats its lost replies after the move, to a MASTER that lacks their flows.
    const dropReplies = (verb: string) =>
      cluster.topology.hostA.exec('iptables', [verb, 'INPUT', '-p', 'tcp', '-j', 'DROP']);
    await dropReplies('-A');
    await sleep(500);
    await victim.keepalived.stop();
    await deposed(cluster, victim);
    await sleep(1_000);
    await dropReplies('-D');
    await traffic.mark();
    victim.startRaftwall();
    await traffic.assertSurvival();
    await traffic.close();
  });
});
