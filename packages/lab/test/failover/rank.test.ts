import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import type { Cluster, Firewall } from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { sharedCluster } from '../support/with-cluster.ts';

/** By then keepalived has noticed a dead daemon on the MASTER, and a standby could have preempted it. */
const NOTICED_MS = 10_000;
const PRIORITIES = { fw1: 120, fw2: 100, fw3: 110 };

const owners = ({ powered }: Cluster) =>
  powered.filter((it) => it.holdsVirtualAddress).map(({ id }) => id);
const memberLink = ({ topology }: Cluster, { index }: Firewall, state) =>
  topology.setLink(index, 'members', state);

async function healthy(cluster: Cluster) {
  await cluster.waitReady();
  await expect.poll(async () => (await cluster.waitActive()).id).toBe('fw1');
  await cluster.waitReady();
}

/** Connections keep opening during `fault`. All are checked before the repair, because a firewall that returns hands its flows over. */
async function expectNoLoss(cluster: Cluster, fault: () => Promise<void>) {
  const arrivals = await cluster.keepOpening();
  try {
    await fault();
    const { established, dead } = await arrivals.settle();
    expect(dead).toEqual([]);
    expect(established).toBeGreaterThan(50);
  } finally {
    await arrivals.close();
  }
}

async function expectOwnerFor(cluster: Cluster, id: string, ms: number) {
  for (const endMs = performance.now() + ms; performance.now() < endMs; await sleep(50)) {
    expect(owners(cluster)).toEqual([id]);
  }
}

describe('V11 rank, with priorities 120, 100 and 110', () => {
  // With `sync`, a power loss does not cost the connection of the last millisecond.
  const it = sharedCluster({ replicationModes: { default: 'sync' } }, async (cluster) => {
    await cluster.start();
    for (const { id, keepalived } of cluster.firewalls) {
      keepalived.configure(PRIORITIES[id]);
      await keepalived.reload();
    }
  });

  it('H11 a transfer that VRRP would undo is refused, and its remedy moves the VIPs', async (cluster) => {
    const [fw1, , fw3] = cluster.firewalls;
    await expect
      .poll(() => fw3.raftwall.command(['status', '--json']))
      .toContain('vrrp-priorities');
    await expect(fw3.raftwall.command(['transfer', 'fw3'])).rejects.toThrow(
      /would not stay on fw3.*`raftwall drain` on fw1/,
    );
    expect(owners(cluster)).toEqual(['fw1']);
    await fw1.raftwall.command(['drain']);
    await expect.poll(() => owners(cluster)).toEqual(['fw3']);
  });

  it("a drained firewall does not preempt when the MASTER's daemon dies", async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls;
    await expectNoLoss(cluster, async () => {
      await fw3.killDaemon();
      await expectOwnerFor(cluster, 'fw3', NOTICED_MS);
      expect(await fw2.raftwall.status()).toMatchObject({ ready: false, quorum: true });
      fw3.startRaftwall();
      await fw1.raftwall.command(['undrain']);
      await healthy(cluster);
    });
  });

  for (const isCut of [true, false]) {
    it(`H3 the firewall with the newest flows wins and stays, while the other standby ${isCut ? 'is cut off' : 'has no daemon'}`, async (cluster) => {
      const [fw1, , fw3] = cluster.firewalls;
      await expectNoLoss(cluster, async () => {
        await (isCut ? memberLink(cluster, fw3, 'down') : fw3.killDaemon());
        await sleep(isCut ? 2_000 : 6_000);
        await fw1.powerLoss();
        await expect.poll(() => owners(cluster)).toEqual(['fw2']);
        await expectOwnerFor(cluster, 'fw2', NOTICED_MS);
      });
      await (isCut ? memberLink(cluster, fw3, 'up') : fw3.startRaftwall());
      await fw1.powerOn();
      fw1.startRaftwall();
      fw1.startKeepalived(PRIORITIES.fw1);
      await healthy(cluster);
    });
  }
});

describe("V11 rank, with equal priorities and an operator's check", () => {
  const failure = ({ directory }: Firewall) => join(directory, 'uplink-down');
  const it = sharedCluster({ rules: { extra: [DROP_INVALID_INPUT] } }, async (cluster) => {
    await cluster.start();
    for (const firewall of cluster.firewalls) {
      const file = firewall.keepalived.configure();
      const check = `vrrp_script uplink {\nscript "/usr/bin/test ! -e ${failure(firewall)}"\ninterval 1\nweight -5\n}\n`;
      const text = readFileSync(file, 'utf8')
        .replace('global_defs {', '$&\nvrrp_notify_priority_changes true')
        .replace('vrrp_sync_group', `${check}$&`)
        .replace('track_script {', '$&\nuplink');
      writeFileSync(file, text);
      await firewall.keepalived.reload();
    }
  });

  it('the VIPs stay when all daemons die', async (cluster) => {
    await expectNoLoss(cluster, async () => {
      for (const firewall of cluster.firewalls) {
        await firewall.killDaemon();
        await sleep(400);
      }
      await expectOwnerFor(cluster, 'fw1', NOTICED_MS);
      for (const firewall of cluster.firewalls) firewall.startRaftwall();
      await healthy(cluster);
    });
  });

  it('a MASTER that is cut off keeps the VIPs through a clean stop, until its check fails', async (cluster) => {
    const fw1 = cluster.firewall('fw1');
    await expectNoLoss(cluster, async () => {
      await memberLink(cluster, fw1, 'down');
      await sleep(3_000);
      expect(await fw1.stopDaemon()).toBe(0);
      await expectOwnerFor(cluster, 'fw1', NOTICED_MS);
    });
    writeFileSync(failure(fw1), '');
    await cluster.waitTakeover(fw1);
    rmSync(failure(fw1));
    await memberLink(cluster, fw1, 'up');
    fw1.startRaftwall();
    await cluster.waitReady();
  });

  it('a failed check moves the VIPs although no standby is ready', async (cluster) => {
    const master = await cluster.waitActive();
    for (const firewall of cluster.firewalls) await memberLink(cluster, firewall, 'down');
    await expectOwnerFor(cluster, master.id, NOTICED_MS);
    writeFileSync(failure(master), '');
    await expect.poll(() => owners(cluster)).not.toContain(master.id);
    await sleep(3_000);
    expect(owners(cluster)).toHaveLength(1);
    expect(owners(cluster)).not.toContain(master.id);
    rmSync(failure(master));
    for (const firewall of cluster.firewalls) await memberLink(cluster, firewall, 'up');
    await cluster.waitReady();
  });

  it('a MASTER that is removed from the cluster hands its flows over first', async (cluster) => {
    const master = await cluster.waitActive();
    const other = cluster.firewalls.find((it) => it !== master);
    await cluster.waitReady();
    await expectNoLoss(cluster, async () => {
      await sleep(1_000);
      await other.raftwall.command(['members', 'remove', master.id]);
      await sleep(5_000);
      expect(owners(cluster)).not.toContain(master.id);
    });
  });
});
