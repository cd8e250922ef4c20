import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { Datagrams, deliver } from '../support/datagrams.ts';
import { withCluster } from '../support/with-cluster.ts';

const PORT = 514;
const AGE_MS = 8_000;
const sourcePorts = Array.from({ length: 30 }, (_, at) => 4_000 + at);
const extra = [
  '-A FORWARD -i eth1 -p udp -j ACCEPT',
  // Without its flow, a stream gets another port.
  `-I POSTROUTING -t nat -s ${plan.hostA} -p udp -j SNAT --to ${plan.virtualRight} --random-fully`,
];

it('P6 one-way UDP streams that are 8 s old at a crash keep their NAT ports', () =>
  withCluster({ rules: { extra } }, async (cluster) => {
    const active = await cluster.waitActive();
    const sender = await Datagrams.open(cluster.topology.hostA, plan.hostA, sourcePorts);
    const receiver = await Datagrams.open(cluster.topology.hostB, plan.hostB, [PORT]);
    const target = { side: receiver, port: PORT, by: { address: plan.hostB, port: PORT } };
    let sent = 0;
    /** Sends a packet of each stream. */
    const natPorts = async (): Promise<number[]> => {
      const ports: number[] = [];
      for (const port of sourcePorts)
        ports.push((await deliver({ side: sender, port }, target, `${sent++}`)).port);
      return ports;
    };
    const before = await natPorts();
    const crashAtMs = performance.now() + AGE_MS;
    while (performance.now() < crashAtMs) {
      await sleep(200);
      expect(await natPorts()).toEqual(before);
    }
    await active.powerLoss();
    await cluster.waitActive();
    expect(await natPorts(), 'after the crash').toEqual(before);
  }));
