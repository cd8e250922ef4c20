import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { Datagrams, deliver } from '../support/datagrams.ts';
import { withCluster } from '../support/with-cluster.ts';

const PORT = 5060;
const TIMEOUT_SECONDS = 9;
const sourcePorts = Array.from({ length: 20 }, (_, at) => 4_000 + at);
const extra = [
  '-A FORWARD -i eth1 -p udp -j ACCEPT',
  // Without its flow, a stream gets another port.
  `-I POSTROUTING -t nat -s ${plan.hostA} -p udp -j SNAT --to ${plan.virtualRight} --random-fully`,
];
const sysctls = {
  'net.netfilter.nf_conntrack_udp_timeout': TIMEOUT_SECONDS,
  'net.netfilter.nf_conntrack_udp_timeout_stream': TIMEOUT_SECONDS,
};

it('UDP streams keep their NAT ports on a MASTER that was cut off for longer than their timeout', () =>
  withCluster({ rules: { extra }, sysctls }, async (cluster) => {
    const victim = await cluster.waitActive();
    const { hostA, hostB } = cluster.topology;
    const client = await Datagrams.open(hostA, plan.hostA, sourcePorts);
    const server = await Datagrams.open(hostB, plan.hostB, [PORT]);
    const target = { side: server, port: PORT, by: { address: plan.hostB, port: PORT } };
    const first: number[] = [];
    let sent = 0;
    /** The server answers only each stream's first NAT port. @returns the last ones */
    const talk = async (ms: number): Promise<number[]> => {
      const last: number[] = [];
      for (const endMs = performance.now() + ms; performance.now() < endMs; await sleep(20)) {
        for (const [at, port] of sourcePorts.entries()) {
          last[at] = (await deliver({ side: client, port }, target, `${sent++}`)).port;
          first[at] ??= last[at];
          await server.send(PORT, { address: plan.virtualRight, port: first[at] }, 'answer');
        }
      }
      return last;
    };
    await talk(3_000);
    await cluster.topology.setBlocked(victim.index, true);
    expect(await talk(1_000 * TIMEOUT_SECONDS + 2_000), 'after the failover').toEqual(first);
    // Its VIPs are the only ones now, so it cannot catch up as a standby first.
    await Promise.all(
      cluster.powered.filter((it) => it !== victim).map((it) => it.keepalived.stop()),
    );
    await cluster.topology.setBlocked(victim.index, false);
    for (const host of [hostA, hostB]) await host.ip(['neigh flush all']);
    await talk(5_000);
    expect((await cluster.waitActive()).id).toBe(victim.id);
    expect(await talk(1_000), 'after the failback').toEqual(first);
  }));
