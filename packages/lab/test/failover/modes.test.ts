import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Firewall, firewallAddresses, plan, type VrrpMode, waitFor } from '../../src/index.ts';
import { crash, Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

const SESSIONS = 100;

/** Waits until the firewall leads and is the active node. */
async function waitLeads(firewall: Firewall): Promise<void> {
  await waitFor(`${firewall.id} leads and is active`, async () => {
    const { leader, active, epoch } = await firewall.raftwall.status();
    if (leader === firewall.id && active === firewall.id) return true;
    throw new Error(`leader ${leader}, active ${active}, epoch ${epoch}`);
  });
}

it.each<VrrpMode>(['lead', 'strict'])(
  '%s: the active firewall loses power, and leadership and addresses meet again without a session lost',
  async (mode) => {
    await withCluster({ mode }, async (cluster) => {
      const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
      const first = cluster.holder!;
      await waitLeads(first);
      await crash(cluster, first, sessions);
      await sessions.expectAllSurvive();
      const second = await cluster.waitActive();
      await waitLeads(second);
      await tablesAgree(cluster);
      await sessions.close();
    });
  },
);

it.each<VrrpMode>(['lead', 'strict'])(
  '%s: the active firewall loses its cable for good, and another one takes over without a session lost',
  async (mode) => {
    await withCluster({ mode }, async (cluster) => {
      const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
      const first = cluster.holder!;
      await waitLeads(first);
      await cluster.topology.setLink(first.index, 'left', 'down');
      await sessions.mark();
      await cluster.waitTakeover(first);
      await sessions.expectAllSurvive();
      const second = await cluster.waitActive();
      await waitLeads(second);
      await tablesAgree(cluster);
      await cluster.topology.setLink(first.index, 'left', 'up');
      await sessions.close();
    });
  },
);

it('strict: a sole voter gets the VIPs after a recovery, and keeps them when a learner joins', async () => {
  await withCluster({ mode: 'strict' }, async (cluster) => {
    const holder = cluster.holder!;
    const survivor = cluster.firewalls.find((firewall) => firewall !== holder)!;
    await survivor.killDaemon();
    await Promise.all(
      cluster.firewalls.filter((it) => it !== survivor).map((it) => it.powerLoss()),
    );
    await survivor.raftwall.command([
      'recover',
      '--yes',
      '--config',
      survivor.raftwall.configure(),
    ]);
    survivor.startRaftwall();
    expect(await cluster.waitActive()).toBe(survivor);
    const { epoch } = await survivor.raftwall.status();
    // Several times the length of a lease.
    await sleep(1500);
    const learner = await cluster.addFirewall();
    const address = `${firewallAddresses(learner.index).members}:${plan.peerPort}`;
    await survivor.raftwall.command(['members', 'add', learner.id, address]);
    await sleep(1500);
    expect(survivor.holdsVirtualAddress).toBe(true);
    expect(await survivor.raftwall.status()).toMatchObject({ epoch, vrrp: { trackFileValue: 1 } });
  });
});

it('V8 K9 strict: all daemons end, then all machines: the addresses come back by themselves', async () => {
  await withCluster({ mode: 'strict' }, async (cluster) => {
    const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
    await Promise.all(cluster.firewalls.map((firewall) => firewall.killDaemon()));
    await sessions.mark();
    for (const firewall of cluster.firewalls) firewall.startRaftwall();
    await sessions.expectAllSurvive([await cluster.waitActive()]);
    await tablesAgree(cluster);
    await sessions.close();

    cluster.timeline.note('all machines lose power', 'fault');
    await Promise.all(cluster.firewalls.map((firewall) => firewall.powerLoss()));
    for (const firewall of cluster.firewalls) {
      await firewall.powerOn();
      firewall.startRaftwall();
      firewall.startKeepalived();
    }
    await cluster.waitActive();
    await cluster.waitReady();
  });
});
