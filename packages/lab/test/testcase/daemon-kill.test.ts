import { expect, it } from 'vitest';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

it('kill -9 of the active raftwalld cuts no session, and what it missed is made good', async () => {
  // With the look at the sign of life the addresses would move while no daemon runs.
  await withCluster({ checksLiveness: false }, async (cluster) => {
    const holder = cluster.holder!;
    const sessions = await Sessions.open(cluster);
    await holder.killDaemon();
    await sessions.mark();
    await sessions.expectAllSurvive();
    expect(cluster.holder).toBe(holder);

    // Flows that begin and end while nobody listens.
    await sessions.close();
    const later = await cluster.openSessions({ sessions: 100 });
    holder.startRaftwall();
    await cluster.waitReady();
    expect(await cluster.waitActive()).toBe(holder);
    await tablesAgree(cluster);
    await later.assertSurvival();
    await later.close();
  });
});

it('kill -9 of a standby raftwalld leaves its kernel alone', async () => {
  await withCluster({}, async (cluster) => {
    const sessions = await Sessions.open(cluster, { sessions: 50 });
    await tablesAgree(cluster);
    const standby = cluster.firewalls.find((firewall) => firewall !== cluster.holder)!;
    await standby.killDaemon();
    await tablesAgree(cluster);
    standby.startRaftwall();
    await cluster.waitReady();
    await tablesAgree(cluster);
    await sessions.close();
  });
});
