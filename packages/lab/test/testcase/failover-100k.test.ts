import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { seedStreams } from '../../src/flow-seeder.ts';
import { conntrackView, plan } from '../../src/index.ts';
import { seedCluster, seededCount } from '../support/flows.ts';
import { crash, Sessions } from '../support/sessions.ts';
import { withCluster } from '../support/with-cluster.ts';

const OTHERS = 100_000;

it.each(bySize({ long: [1], nightly: [1, 2, 3] }))(
  'run %i: all survive beside 100,000 other flows',
  async () => {
    await withCluster({}, async (cluster) => {
      await seedCluster(cluster, OTHERS);
      const sessions = await Sessions.open(cluster);
      await crash(cluster, cluster.holder!, sessions);
      await sessions.expectAllSurvive();
      const heir = await cluster.waitActive();
      expect(await heir.kernelFlowCount()).toBeGreaterThanOrEqual(OTHERS);
      await sessions.close();
    });
  },
);

it('sessions outlast a short timeout beside 80,000 idle streams, and survive with a new mark; a flush then reaches the standby', async () => {
  const sysctls = {
    'net.netfilter.nf_conntrack_tcp_timeout_established': 40,
    'net.netfilter.nf_conntrack_udp_timeout_stream': 15,
  };
  await withCluster({ sysctls }, async (cluster) => {
    const loser = cluster.holder!;
    await seedStreams(loser.namespace, { count: 80_000, directory: cluster.directory });
    const sessions = await Sessions.open(cluster, { sessions: 30 });
    await sleep(45_000);
    await loser.raftwall.command(['flows', 'mark', '7', '--src', plan.hostA]);
    await sleep(300);
    await crash(cluster, loser, sessions);
    await sessions.expectAllSurvive();
    const master = await cluster.waitActive();
    await cluster.waitReady(15);
    const flows = await conntrackView(master.namespace);
    expect(flows.filter((flow) => !flow.includes('mark=7'))).toEqual([]);
    await sessions.close();

    const standby = cluster.powered.find((firewall) => firewall !== master)!;
    expect(await standby.kernelFlowCount()).toBeGreaterThan(80_000);
    await master.namespace.exec('conntrack', ['-F']);
    // The standby's own connections remain. The limit is below the interval of its resyncs.
    await expect
      .poll(() => standby.kernelFlowCount(), { interval: 200, timeout: 15_000 })
      .toBeLessThan(200);
    await expect.poll(() => seededCount(standby), { timeout: 2_000 }).toBe(0);
  });
});
