import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { crash, Sessions } from '../support/sessions.ts';
import { withCluster } from '../support/with-cluster.ts';

it('with fast adverts, one standby takes the VIPs without a leader, and a failback, a reload and a drain lose no session', () =>
  withCluster({ fastFailover: true, replicationModes: { default: 'sync' } }, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls;
    const takers = [];
    for (const it of cluster.firewalls) it.on('virtualAddress', (has) => has && takers.push(it.id));
    const sessions = await Sessions.open(cluster);
    const arrivals = await cluster.keepOpening();
    // Without fw3's vote there is no election.
    await sleep(1_000);
    fw3.raftwall.signal('SIGSTOP');
    await crash(cluster, fw1, sessions);
    await sessions.expectAllSurvive([]);
    expect(takers).toEqual(['fw2']);
    fw3.raftwall.signal('SIGCONT');

    await fw1.powerOn();
    fw1.startRaftwall();
    fw1.startKeepalived();
    await fw1.keepalived.waitForState('MASTER');
    await cluster.waitActive();
    await cluster.waitReady();
    await fw1.raftwall.command(['drain']);
    expect(takers).toEqual(['fw2', 'fw1', 'fw2']);
    await cluster.waitActive();
    await fw2.keepalived.reload();
    await sessions.mark();
    await sessions.expectAllSurvive([]);
    expect(await arrivals.settle()).toMatchObject({ dead: [], neverOpened: 0 });
  }));

it.each(['fw1', 'fw2'])(
  'a MASTER that is removed on %s gives the VIPs up, although it has the higher priority',
  (asked) =>
    withCluster({ fastFailover: true, firewalls: 2 }, async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      const sessions = await Sessions.open(cluster);
      await cluster.firewall(asked).raftwall.command(['members', 'remove', 'fw1']);
      await sleep(8_000);
      expect([fw1, fw2].map((it) => it.holdsVirtualAddress)).toEqual([false, true]);
      await sessions.mark();
      await sessions.expectAllSurvive([]);
    }),
);
