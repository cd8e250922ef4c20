import { expect, it } from 'vitest';
import { type Firewall, firewallAddresses, plan, waitFor } from '../../src/index.ts';
import { Datagrams } from '../support/datagrams.ts';
import { metricOf } from '../support/metric.ts';
import { withCluster } from '../support/with-cluster.ts';

const [CLIENT, SERVER] = [4_000, 7_100];
const extra = [
  '-A FORWARD -i eth1 -p udp -j ACCEPT',
  `-I POSTROUTING -t nat -s ${plan.hostA2} -j SNAT --to ${plan.virtualRight}`,
];

it.each([
  ['one of them', 1],
  ['a third', 3],
])('two firewalls hand out one port, and no reply through %s reaches the wrong client', (_, back) =>
  withCluster({ rules: { extra }, replicationModes: { asymmetric: true } }, async (cluster) => {
    await cluster.waitActive();
    const { hostA, hostB } = cluster.topology;
    const hostA2 = await cluster.topology.addSecondHost();
    await hostA.ip([`route replace ${plan.hostB} via ${firewallAddresses(1).left}`]);
    await hostA2.ip([`route replace ${plan.hostB} via ${firewallAddresses(2).left}`]);
    await hostB.ip([`route replace ${plan.virtualRight} via ${firewallAddresses(back).right}`]);
    const server = await Datagrams.open(hostB, plan.hostB, [SERVER]);
    const clients = [
      await Datagrams.open(hostA, plan.hostA, [CLIENT]),
      await Datagrams.open(hostA2, plan.hostA2, [CLIENT]),
    ];
    const misdelivered: unknown[] = [];
    /** Both send before the server answers either. */
    const exchange = async () => {
      for (const [at, client] of clients.entries()) {
        await client.send(CLIENT, { address: plan.hostB, port: SERVER }, `client ${at}`);
      }
      const requests = [await server.receive(SERVER), await server.receive(SERVER)];
      for (const it of requests) if (it) await server.send(SERVER, it, it.text);
      const replies = await Promise.all(clients.map((it) => it.receive(CLIENT)));
      misdelivered.push(...replies.filter((it, at) => it && it.text !== `client ${at}`));
      return { ports: requests.map((it) => it?.port), replies: replies.filter(Boolean).length };
    };
    try {
      expect(await exchange()).toEqual({ ports: [CLIENT, CLIENT], replies: 0 });
      const holder = cluster.firewalls[back - 1] as Firewall;
      expect(await metricOf(holder, 'raftwall_relay_conflicts_total{tuple="reply"}')).toBe(1);
      const second = await exchange();
      expect([new Set(second.ports).size, second.replies]).toEqual([2, 1]);
      await waitFor('both get their replies', async () => (await exchange()).replies === 2 || null);
      expect(misdelivered).toEqual([]);
    } finally {
      for (const it of [server, ...clients]) it.close();
    }
  }),
);
