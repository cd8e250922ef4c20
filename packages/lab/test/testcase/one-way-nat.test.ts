import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { Datagrams, deliver } from '../support/datagrams.ts';
import { seedCluster } from '../support/flows.ts';
import { withCluster } from '../support/with-cluster.ts';

const PORT = 514;
const AGE_MS = 8_000;
const sourcePorts = Array.from({ length: 30 }, (_, at) => 4_000 + at);
const extra = [
  '-A FORWARD -i eth1 -p udp -j ACCEPT',
  // Without its flow, a stream gets another port.
  `-I POSTROUTING -t nat -s ${plan.hostA} -p udp -j SNAT --to ${plan.virtualRight} --random-fully`,
];

/** @returns a function that sends a packet of each stream, and resolves with their NAT ports */
async function openStreams({ topology }) {
  const sender = await Datagrams.open(topology.hostA, plan.hostA, sourcePorts);
  const receiver = await Datagrams.open(topology.hostB, plan.hostB, [PORT]);
  const target = { side: receiver, port: PORT, by: { address: plan.hostB, port: PORT } };
  let sent = 0;
  return async (): Promise<number[]> => {
    const ports: number[] = [];
    for (const port of sourcePorts)
      ports.push((await deliver({ side: sender, port }, target, `${sent++}`)).port);
    return ports;
  };
}

/** @param beforeCrash runs when the streams have that age */
async function expectSamePorts(cluster, ageMs: number, beforeCrash = async () => {}) {
  const active = await cluster.waitActive();
  const natPorts = await openStreams(cluster);
  const before = await natPorts();
  const crashAtMs = performance.now() + ageMs;
  while (performance.now() < crashAtMs) {
    await sleep(200);
    expect(await natPorts()).toEqual(before);
  }
  await beforeCrash();
  await active.powerLoss();
  await cluster.waitActive();
  expect(await natPorts(), 'after the crash').toEqual(before);
}

it('P6 one-way UDP streams that are 8 s old at a crash keep their NAT ports', () =>
  withCluster({ rules: { extra } }, (cluster) => expectSamePorts(cluster, AGE_MS)));

it('P6 they outlive their timeout in a large table, which is not dumped for them', () =>
  withCluster({ rules: { extra } }, async (cluster) => {
    const others = 200_000;
    const active = await cluster.waitActive();
    // Only a full dump counts the flows.
    const counted = async () => (await cluster.statuses()).get(active.id).coverage?.forwarded;
    await seedCluster(cluster, others);
    await active.raftwall.command(['-c']);
    await expect.poll(counted, { timeout: 30_000 }).toBe(others);
    await expectSamePorts(cluster, 50_000, async () => {
      expect(await counted()).toBe(others);
      const { raftwall } = cluster.powered.find((it) => it !== active);
      const text = await raftwall.command(['flows', '--json', '--proto', 'udp']);
      const flows = text
        .trim()
        .split('\n')
        .map((it) => JSON.parse(it));
      expect(flows.filter((it) => it.timeoutSeconds > 0)).toHaveLength(sourcePorts.length);
    });
  }));

it('P6 slow streams with a short timeout keep their NAT ports, and a mark of 0.3 s before the crash', () => {
  const sysctls = { 'net.netfilter.nf_conntrack_udp_timeout': 12 };
  return withCluster({ firewalls: 2, rules: { extra }, sysctls }, async (cluster) => {
    const active = await cluster.waitActive();
    await seedCluster(cluster, 80_000);
    const natPorts = await openStreams(cluster);
    const before = await natPorts();
    await sleep(8_000);
    expect(await natPorts()).toEqual(before);
    await sleep(8_000);
    const rule = '-t mangle -A PREROUTING -p udp -j CONNMARK --set-mark 7';
    await active.namespace.exec('iptables', rule.split(' '));
    expect(await natPorts()).toEqual(before);
    await sleep(300);
    await active.powerLoss();
    await cluster.waitTakeover(active);
    const { namespace } = cluster.firewall('fw2');
    expect(await natPorts(), 'after the crash').toEqual(before);
    const marked = await namespace.exec('conntrack', ['-L', '-p', 'udp', '--mark', '7']);
    expect(marked.match(/dport=514 /g)).toHaveLength(sourcePorts.length);
  });
});
