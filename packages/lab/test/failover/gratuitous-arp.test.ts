import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';

/** Hears no advert; and once it does, its own go out only from then on, so that it is the first to learn of the other MASTER. */
const CUT_OFF = `table ip race {
  set heard { type ipv4_addr; flags dynamic; }
  chain deaf { type filter hook input priority -1; ip protocol 112 drop; }
  chain hear { type filter hook input priority 0; ip protocol 112 add @heard { ip daddr }; }
  chain mute { type filter hook output priority 0; ip protocol 112 ip daddr != @heard drop; }
}
`;
const LOWER_PRIORITY = 50;
/** keepalived announces the addresses once more by itself, 5 s after it became MASTER (`garp_master_delay`). */
const SOON = { timeout: 2000 };
const LAST_ANNOUNCEMENT_MS = 7_000;

async function hardwareAddress({ namespace }: Firewall): Promise<string> {
  return (await namespace.exec('cat', ['/sys/class/net/eth1/address'])).trim();
}

function gatewayOfA({ topology }: Cluster): Promise<string> {
  return topology.hostA.exec('ip', ['neighbour', 'show', plan.virtualLeft]);
}

it('hosts turn back to the holder when a second MASTER, which announced the addresses last, yields', async () => {
  await withCluster({ replication: false, firewalls: 2 }, async (cluster) => {
    const [winner, loser] = cluster.firewalls as [Firewall, Firewall];
    // A host takes gratuitous ARP only for a neighbour that it knows.
    await cluster.topology.hostA.exec('bash', ['-c', `echo >/dev/udp/${plan.virtualLeft}/9`]);
    await loser.keepalived.stop();
    await loser.namespace.exec('nft', [CUT_OFF]);
    loser.startKeepalived(LOWER_PRIORITY);
    await loser.keepalived.waitForState('MASTER');
    await expect
      .poll(() => gatewayOfA(cluster), { timeout: 10_000 })
      .toContain(await hardwareAddress(loser));
    await loser.namespace.exec('nft', ['flush chain ip race deaf']);
    await loser.keepalived.waitForState('BACKUP');
    await expect.poll(() => gatewayOfA(cluster), SOON).toContain(await hardwareAddress(winner));
  });
});

it('a host that has missed the announcements of a takeover learns the MASTER from a later one', () =>
  withCluster({ replication: false, firewalls: 2, rules: { ipv6: true } }, async (cluster) => {
    const { hostA } = cluster.topology;
    const vips = [plan.virtualLeft, plan.virtualLeft6];
    await sleep(LAST_ANNOUNCEMENT_MS);
    // The host sends nothing, so it does not check these entries itself.
    await hostA.ip(
      vips.map((it) => `neighbour replace ${it} dev eth0 lladdr 02:00:00:00:00:01 nud stale`),
    );
    const entries = () =>
      Promise.all(vips.map((it) => hostA.exec('ip', ['neighbour', 'show', it])));
    const right = expect.stringContaining(await hardwareAddress(cluster.holder!));
    await expect.poll(entries, { timeout: 12_000, interval: 500 }).toEqual([right, right]);
  }));
