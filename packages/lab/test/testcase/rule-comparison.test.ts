import { setTimeout as delay } from 'node:timers/promises';
import type { NodeStatus } from '@raftwall/replicator';
import { describe, expect, it } from 'vitest';
import { type Cluster, type Firewall, hasCommit, olderTree } from '../../src/index.ts';
import { previousRelease } from '../release/releases.ts';
import { sharedCluster, withCluster } from '../support/with-cluster.ts';

const soon = { timeout: 15_000, interval: 200 };
const green = { sessionsSafe: true, problems: [] };
const nativeTable = `nft 'table ip mangle { chain forward { type filter hook forward priority 0; policy drop;
  ct state new accept; ct state established accept; }; }'`;
const loseRule = `nft 'flush chain ip mangle forward; add rule ip mangle forward ct state new accept'`;
/** Every version of nft prints one of these in another form than the canonical one. */
const notCanonical = `nft 'table ip guard { chain forward { type filter hook forward priority 1;
  tcp flags & (syn | fin) == syn | fin limit rate 10/second drop; }; }'`;

function shell({ namespace }: Firewall, script: string): Promise<string> {
  return namespace.exec('sh', ['-e'], { input: script });
}

async function onAll({ firewalls }: Cluster, script: string): Promise<void> {
  await Promise.all(firewalls.map((it) => shell(it, script.replaceAll('$N', `${it.index}`))));
}

async function healthOf({ raftwall }: Firewall): Promise<NodeStatus['health']> {
  return JSON.parse(await raftwall.read('/v1/status')).health;
}

async function expectHealth(firewalls: readonly Firewall[], health: object): Promise<void> {
  await Promise.all(
    firewalls.map((it) => expect.poll(() => healthOf(it), soon).toMatchObject(health)),
  );
}

function including(code: string, text: string): unknown {
  return expect.arrayContaining([
    expect.objectContaining({ code, message: expect.stringContaining(text) }),
  ]);
}

function red(text: string): object {
  return { sessionsSafe: false, problems: including('rules-differ', text) };
}

/** A difference is reported within this time. */
async function expectNoDifference({ firewalls }: Cluster): Promise<void> {
  for (const endMs = Date.now() + 8_000; Date.now() < endMs; await delay(200)) {
    for (const health of await Promise.all(firewalls.map(healthOf)))
      expect(health!.problems.filter(({ code }) => /-differ$|^comparison/.test(code))).toEqual([]);
  }
}

it('native rules are compared beside the previous release, and after the upgrade', async ({
  skip,
}) => {
  const { commit } = previousRelease;
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  const prepare = async (cluster: Cluster) => {
    cluster.firewall('fw2').raftwall.install(await olderTree(commit));
    await onAll(cluster, `${nativeTable}; ${notCanonical}`);
  };
  const upgrade = async (cluster: Cluster) => {
    const fw2 = cluster.firewall('fw2');
    await expectNoDifference(cluster);
    await shell(fw2, loseRule);
    await expectHealth(cluster.firewalls, red('ct state established accept'));
    await shell(fw2, 'nft add rule ip mangle forward ct state established accept');
    await expectHealth(cluster.firewalls, green);
    await fw2.stopDaemon();
    fw2.raftwall.install(null);
    fw2.startRaftwall();
    await cluster.waitReady();
    await expectNoDifference(cluster);
    await shell(fw2, loseRule);
    await expectHealth(cluster.firewalls, red('ct state established accept'));
  };
  await withCluster({ firewalls: 2 }, upgrade, prepare);
});

describe('a pair', () => {
  const scenario = sharedCluster({ firewalls: 2, rules: { ipv6: true } });

  scenario('V2: a native rule in a table of iptables is compared', async (cluster) => {
    await shell(cluster.firewall('fw1'), nativeTable);
    await shell(cluster.firewall('fw2'), `${nativeTable}; ${loseRule}`);
    await expectHealth(cluster.firewalls, red('ct state established accept'));
    await onAll(cluster, 'nft delete chain ip mangle forward');
    await expectHealth(cluster.firewalls, green);
  });

  scenario(
    'V3: a standby that drops ICMPv6, or ESP that is in use, is an error',
    async (cluster) => {
      const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
      const accept = (protocol: string) =>
        `nft add rule inet own input meta l4proto ${protocol} accept`;
      await onAll(
        cluster,
        `nft 'table inet own { chain input { type filter hook input priority 0; policy drop;
      meta l4proto { tcp, udp, 112 } accept; }; }'`,
      );
      await shell(fw1, accept('{ ipv6-icmp, esp }'));
      await expectHealth(cluster.firewalls, red('fw2 block ICMPv6'));
      await shell(fw2, accept('ipv6-icmp'));
      await expectHealth(cluster.firewalls, green);
      await shell(fw1, 'ip xfrm policy add dir out src 192.0.2.1 dst 192.0.2.2 tmpl proto esp');
      await expectHealth(cluster.firewalls, red('fw2 block ESP'));
      await onAll(cluster, 'nft delete table inet own; ip xfrm policy flush');
      await expectHealth(cluster.firewalls, green);
    },
  );

  scenario("V4: the rules of Docker's bridges are advice", async (cluster) => {
    await onAll(
      cluster,
      `ip link add br-5e$N up type bridge; ip address add 172.18.0.1/16 dev br-5e$N
    iptables -I FORWARD -i br-5e$N ! -o br-5e$N -j ACCEPT
    iptables -t nat -I POSTROUTING -s 172.18.0.0/16 ! -o br-5e$N -j MASQUERADE`,
    );
    await expectNoDifference(cluster);
    await expectHealth(cluster.firewalls, {
      ...green,
      advice: including('local-difference', 'br-5e'),
    });
  });
});
