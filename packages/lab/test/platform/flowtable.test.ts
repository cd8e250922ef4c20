import { expect } from 'vitest';
import { conntrackView, type Firewall, plan, type Traffic, waitFor } from '../../src/index.ts';
import { admitNoNewFlows, ProtocolFlows } from '../support/protocol-flows.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const SESSIONS = 20;
const UDP_FLOWS = 5;
const UDP_PORT = 7100;
const START_SECONDS = 180;
const FLOWS = SESSIONS + UDP_FLOWS;

const FLOWTABLE = `table inet fastpath {
  flowtable fast { hook ingress priority 0; devices = { eth0, eth1 }; }
  chain forward { type filter hook forward priority -10; ct state established meta l4proto { tcp, udp } flow add @fast; }
}`;

// Sized for an emulated CPU: two firewalls, slow timers, little traffic.
const step = sharedCluster(
  {
    firewalls: 2,
    timing: 'slow',
    checksLiveness: false,
    rules: { extra: ['-A FORWARD -i eth1 -p udp -j ACCEPT'] },
  },
  async (cluster) => {
    for (const { namespace } of cluster.firewalls) {
      await namespace.exec('nft', ['-f', '-'], { input: FLOWTABLE });
    }
    await cluster.start(START_SECONDS);
  },
);

let tcp: Traffic;
let udp: ProtocolFlows;

function waitForFlows({ id, namespace }: Firewall, text: string): Promise<true> {
  return waitFor(
    `${id} has ${FLOWS} flows with "${text}"`,
    async () => {
      const flows = await conntrackView(namespace);
      if (flows.filter((flow) => flow.includes(text)).length === FLOWS) return true;
      throw new Error(flows.join('\n'));
    },
    { intervalMs: 500 },
  );
}

/** Every flow is answered, and the flowtable of this firewall forwards it. */
async function expectOffloadedOn(firewall: Firewall): Promise<void> {
  await tcp.assertSurvival();
  await udp.goOn();
  await waitForFlows(firewall, '[OFFLOAD]');
  expect((await firewall.invalidCounters()).forward).toBe(0);
}

step('flows in a flowtable reach the standby, with their NAT', async (cluster) => {
  const hosts = { a: cluster.topology.hostA, b: cluster.topology.hostB };
  tcp = await cluster.openSessions({ sessions: SESSIONS, intervalMs: 500 });
  const flows = Array.from({ length: UDP_FLOWS }, (_, i) => ({
    ...{ label: `udp ${i}`, kind: 'udp' as const, localPort: 21_000 + i, port: UDP_PORT },
    ...{ source: plan.hostA, destination: plan.hostB },
  }));
  udp = await ProtocolFlows.open(hosts, UDP_PORT, flows);
  await admitNoNewFlows(cluster);
  const active = await cluster.waitActive();
  await expectOffloadedOn(active);
  const standby = cluster.firewalls.find((firewall) => firewall !== active)!;
  await waitForFlows(standby, `dst=${plan.virtualRight} `);
});

step('they survive a resync, which reads them without a state or a timeout', async (cluster) => {
  const active = await cluster.waitActive();
  await active.raftwall.command(['-R']);
  await active.raftwall.command(['verify']);
  await expectOffloadedOn(active);
});

step('they survive the power loss of the active firewall', async (cluster) => {
  const loser = await cluster.waitActive();
  cluster.timeline.note(`${loser.id} loses power`, 'fault');
  await loser.powerLoss();
  await cluster.waitTakeover(loser);
  await expectOffloadedOn(cluster.holder!);
  udp.close();
  await tcp.close();
});
