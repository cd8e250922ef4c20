import { expect } from 'vitest';
import {
  type Cluster,
  conntrackView,
  plan,
  reniceThreads,
  type Traffic,
  unitEnvironment,
} from '../../src/index.ts';
import { expectStableUnderLoad, requestOf } from '../support/api-load.ts';
import { metricOf } from '../support/metric.ts';
import { crash, Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const OTHER_SESSIONS = 20;

const step = sharedCluster({ rules: { ipv6: true, dnat: true }, environment: unitEnvironment });

/** The same sessions last through all steps: 200 and ssh with SNAT, and others over IPv6 and with DNAT. */
let sessions: Sessions;
let others: Traffic[];

async function expectAllSurvive(cluster: Cluster, firewalls = cluster.powered): Promise<void> {
  await Promise.all([sessions, ...others].map((traffic) => traffic.mark()));
  await sessions.expectAllSurvive(firewalls);
  for (const traffic of others) {
    await traffic.assertSurvival();
  }
}

async function allTablesAgree(cluster: Cluster): Promise<void> {
  await tablesAgree(cluster);
  await tablesAgree(cluster, { source: plan.hostA6 });
}

step(`the daemons run on Node.js ${process.version}`, async ({ firewalls }) => {
  const [major, minor, patch] = process.versions.node.split('.');
  const labels = `version="${process.version}",major="${major}",minor="${minor}",patch="${patch}"`;
  for (const firewall of firewalls) {
    expect(await metricOf(firewall, `nodejs_version_info{${labels}}`)).toBe(1);
  }
});

step('every kernel gets every session, with its NAT', async (cluster) => {
  cluster.firewalls.forEach(reniceThreads);
  sessions = await Sessions.open(cluster);
  const targets = [
    { host: plan.hostB6, echoPort: 7001 },
    { host: plan.virtualLeft, port: plan.forwardedPort, echoPort: 7002 },
  ];
  others = await Promise.all(
    targets.map((target) => cluster.openSessions({ ...target, sessions: OTHER_SESSIONS })),
  );
  await allTablesAgree(cluster);
  for (const { namespace } of cluster.firewalls) {
    const ipv4 = await conntrackView(namespace);
    const ipv6 = await conntrackView(namespace, { source: plan.hostA6 });
    const count = (flows: string[], text: string) => flows.filter((it) => it.includes(text)).length;
    expect(count(ipv4, `src=${plan.hostB} dst=${plan.virtualRight} `)).toBe(201 + OTHER_SESSIONS);
    expect(count(ipv4, `dport=${plan.forwardedPort} `)).toBe(OTHER_SESSIONS);
    expect(count(ipv6, `dst=${plan.virtualRight6} `)).toBe(OTHER_SESSIONS);
  }
});

step('load on the API of the leader moves neither leadership nor the VIPs', (cluster) =>
  expectStableUnderLoad(cluster, {
    connections: 64,
    requests: ['/metrics', '/metrics', '/v1/flows', '/v1/status'].map((it) =>
      requestOf(`GET ${it}`),
    ),
    pipelined: 20,
    seconds: 4,
  }),
);

step('all sessions survive the power loss of the active firewall', async (cluster) => {
  await crash(cluster, await cluster.waitActive(), sessions);
  await expectAllSurvive(cluster);
  await cluster.waitActive();
});

step('it boots with an empty kernel and catches up', async (cluster) => {
  const returning = cluster.firewalls.find(({ powered }) => !powered)!;
  await returning.powerOn();
  returning.startRaftwall();
  returning.startKeepalived();
  await cluster.waitReady();
  await allTablesAgree(cluster);
  await returning.keepalived.waitForState('BACKUP');
  await returning.raftwall.command(['verify']);
});

step('all sessions survive a transfer back to it', async (cluster) => {
  const first = cluster.firewalls[0]!;
  await (await cluster.waitActive()).raftwall.command(['transfer', first.id]);
  expect(await cluster.waitActive()).toBe(first);
  // The old owner may see one direction only for a moment, and count those packets as INVALID.
  await expectAllSurvive(cluster, [first]);
  await cluster.waitReady();
  await allTablesAgree(cluster);
});

step('closed sessions are closed in every kernel', async (cluster) => {
  await Promise.all([sessions, ...others].map((traffic) => traffic.close()));
  await allTablesAgree(cluster);
});
