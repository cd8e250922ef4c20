import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Cluster, Disk } from '../../src/index.ts';

it('connections that open while all disks are stalled survive a power loss', async () => {
  await Cluster.use({}, async (cluster) => {
    const disks = await Disk.mountAll(cluster);
    await cluster.start();
    const active = await cluster.waitActive();
    const traffic = await cluster.openSessions({ sessions: 0 });
    await Promise.all(disks.map((disk) => disk.stall()));
    // Longer than the pause between two renewals of the track file, which is on the same disk.
    await traffic.openIdle(100, 120);
    await sleep(1_500);
    await active.powerLoss();
    await Promise.all(disks.map((disk) => disk.resume()));
    await cluster.waitTakeover(active);
    expect(await traffic.probe()).toMatchObject({ established: 120, dead: 0 });
  });
});
