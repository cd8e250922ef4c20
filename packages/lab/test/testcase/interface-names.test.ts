import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { NodeStatus } from '@raftwall/replicator';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, hasCommit, olderTree } from '../../src/index.ts';
import { previousRelease } from '../release/releases.ts';
import { withCluster } from '../support/with-cluster.ts';

const soon = { timeout: 15_000, interval: 200 };
const zones = `nft 'table inet zones { set inside { type ifname; elements = { eth1, eth2 }; };
  chain pass { type filter hook forward priority 5; iifname vmap { eth0 : accept, eth1 : continue };
  iifname @inside accept; drop; }; }'`;

function shell({ namespace }: Firewall, script: string): Promise<string> {
  return namespace.exec('sh', ['-e'], { input: script });
}

/** The troubles of each firewall, and its verdict. */
function viewsOf({ firewalls }: Cluster): Promise<string[][]> {
  return Promise.all(
    firewalls.map(async ({ raftwall }) => {
      const { health }: NodeStatus = JSON.parse(await raftwall.read('/v1/status'));
      const advice = health.advice?.filter(({ code }) => code === 'local-difference') ?? [];
      const lines = [...health.problems, ...advice].map((it) => `${it.code}: ${it.message}`);
      return [...lines, health.sessionsSafe ? 'safe' : 'unsafe'];
    }),
  );
}

async function expectGreen(cluster: Cluster): Promise<void> {
  await expect.poll(() => viewsOf(cluster), soon).toEqual([['safe'], ['safe']]);
}

async function expectProblem(cluster: Cluster, pattern: RegExp): Promise<void> {
  const view = expect.arrayContaining([expect.stringMatching(pattern)]);
  await expect.poll(() => viewsOf(cluster), soon).toEqual([view, view]);
}

/** As new hardware has them: eth0 is enp10s0, and eth1 is enp2s0, also in the rules and in keepalived.conf. */
async function rename(cluster: Cluster, firewall: Firewall): Promise<void> {
  await shell(
    firewall,
    `renamed() { sed 's/eth0/enp10s0/g; s/eth1/enp2s0/g'; }
    for name in eth0 eth1; do
      ip link set $name down; ip link set $name name $(echo $name | renamed) up
    done
    rules=$(iptables-save | renamed); echo "$rules" | iptables-restore
    rules=$(nft list table inet zones | renamed); nft delete table inet zones; echo "$rules" | nft -f -`,
  );
  const file = join(cluster.directory, firewall.id, 'run', 'keepalived.conf');
  const text = readFileSync(file, 'utf8');
  writeFileSync(file, text.replaceAll('eth0', 'enp10s0').replaceAll('eth1', 'enp2s0'));
  await firewall.keepalived.reload();
}

async function scenario(cluster: Cluster): Promise<void> {
  const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
  await rename(cluster, fw2);
  // The comparison shows a difference within that time.
  await delay(6_000);
  await expectGreen(cluster);

  await shell(fw1, 'iptables -A FORWARD -i eth0 -o eth1 -p udp -j ACCEPT');
  await shell(fw2, 'iptables -A FORWARD -i enp2s0 -o enp10s0 -p udp -j ACCEPT');
  await fw2.namespace.sysctl({ 'net.ipv4.conf.enp2s0.forwarding': 0 });
  await expectProblem(cluster, /^rules-differ: .*Only on fw2: `-A FORWARD -i eth1 -o eth0/);
  await expectProblem(cluster, /fw2 is not ready: .*net\.ipv4\.conf\.enp2s0\.forwarding is 0/);
  await shell(fw2, 'iptables -R FORWARD 5 -i enp10s0 -o enp2s0 -p udp -j ACCEPT');
  await fw2.namespace.sysctl({ 'net.ipv4.conf.enp2s0.forwarding': 1 });
  await expectGreen(cluster);

  const traffic = await cluster.openSessions({ sessions: 3 });
  await fw1.powerLoss();
  await traffic.assertSurvival();
}

async function addZones({ firewalls }: Cluster): Promise<void> {
  await Promise.all(firewalls.map((it) => shell(it, zones)));
}

it.concurrent('M7: a firewall with other interface names has equal rules', () =>
  withCluster({ firewalls: 2 }, scenario, addZones));

it.concurrent('M7: it has equal rules beside the previous release too', async ({ skip }) => {
  const { commit } = previousRelease;
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  await withCluster({ firewalls: 2 }, scenario, async (cluster) => {
    cluster.firewall('fw1').raftwall.install(await olderTree(commit));
    await addZones(cluster);
  });
});
