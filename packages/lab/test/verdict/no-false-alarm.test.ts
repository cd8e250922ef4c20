import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { type Cluster, plan } from '../../src/index.ts';
import { Datagrams } from '../support/datagrams.ts';
import { Sessions } from '../support/sessions.ts';
import { waitGreen } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';

const MINUTES = bySize({ gate: 1, long: 3, nightly: 20 });
const UDP_PORTS = Array.from({ length: 100 }, (_, at) => 20_000 + at);
const PORTS = { sync: 7_001, delayed: 7_002, none: 7_003 };
const options = {
  tls: true,
  rules: { ipv6: true, extra: ['-A FORWARD -i eth1 -p udp -j ACCEPT'] },
  replicationModes: {
    rules: Object.entries(PORTS).map(([mode, port]) => ({ match: { ports: [port] }, mode })),
  },
};

async function scenario(cluster: Cluster) {
  const { hostA: a, hostB: b } = cluster.topology;
  const sessions = await Sessions.open(cluster, { sessions: 100, intervalMs: 1_000 });
  const others = await Promise.all(
    [
      ...Object.values(PORTS).map((echoPort) => ({ echoPort })),
      { echoPort: 7_006, host: plan.hostB6 },
    ].map((target) => cluster.openSessions({ ...target, sessions: 10, intervalMs: 1_000 })),
  );
  const client = await Datagrams.open(a, plan.hostA, UDP_PORTS);
  const server = await Datagrams.open(b, plan.hostB, [53]);
  await waitGreen(cluster);
  const alarms = [];
  const delays = [];
  let [looks, served] = [0, 0];
  const watch = async (ms: number, beside = async () => {}) => {
    for (const endMs = Date.now() + ms; Date.now() < endMs; await sleep(250)) {
      await beside();
      const { node, health, members } = await cluster.firewalls[looks++ % 3].raftwall.status();
      const messages = health.problems.map(({ message }) => message);
      if (!health.sessionsSafe || messages.length > 0)
        alarms.push([new Date(), node, health.summary, ...messages]);
      delays.push(members[2].proof?.delayMs);
    }
  };
  // A port is used again at about the time when its flow expires.
  const query = async () => {
    await client.send(UDP_PORTS[looks % UDP_PORTS.length], { address: plan.hostB, port: 53 }, '?');
    const request = await server.receive(53);
    if (request) await server.send(53, request, '!');
  };

  for (let minute = 0; minute < MINUTES; minute += 1) {
    await sessions.traffic.visit([300, 5, 50][minute % 3]);
    for (const traffic of others) await traffic.visit(5);
    await watch(50_000, query);
    const reports = await Promise.all([sessions.traffic, ...others].map((it) => it.leave()));
    served += reports.reduce((sum, it) => sum + it.served, 0);
    await watch(10_000);
    expect(alarms.slice(0, 5)).toEqual([]);
  }
  delays.sort((left, right) => left - right);
  console.log(
    `${looks} verdicts, ${served} short connections, proof delay p50 ${delays[looks >> 1]} ms, max ${delays.at(-1)} ms`,
  );
  expect(served).toBeGreaterThan(3_000 * MINUTES);
}

it(`no false alarm in ${MINUTES} minutes of traffic`, { timeout: (MINUTES + 3) * 60_000 }, () =>
  withCluster(options, scenario),
);
