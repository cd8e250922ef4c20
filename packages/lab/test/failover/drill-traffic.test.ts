import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { virtualAddresses } from '../../src/address-plan.ts';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import type { Traffic, TrafficOptions } from '../../src/traffic/traffic.ts';
import { expectDrill } from '../support/drill.ts';
import { pinOnlySession } from '../support/pinned-entry.ts';
import { sharedCluster, withCluster, withMachines } from '../support/with-cluster.ts';

const members = [1, 2].map((n) => ({ id: `fw${n}`, address: `10.77.0.${n}` }));
const pairOf = (cluster: Cluster) => cluster.firewalls as [Firewall, Firewall];
const shell = ({ namespace }: Firewall, script: string) => namespace.exec('sh', ['-ec', script]);

/** No session may be lost, whatever the drill finds. */
async function withSessions(
  cluster: Cluster,
  options: TrafficOptions,
  work: (sessions: Traffic) => Promise<unknown>,
): Promise<void> {
  await cluster.waitReady();
  const sessions = await cluster.openSessions({ sessions: 10, ...options });
  await work(sessions);
  await sessions.assertSurvival();
  await sessions.close();
}

/** `work` repairs its fault. The target is ready again only after a drill that passes. */
function withFault(cluster: Cluster, work: () => Promise<unknown>): Promise<void> {
  return withSessions(cluster, {}, async (sessions) => {
    await work();
    await sessions.assertSurvival();
    await expectDrill(pairOf(cluster)[0], 'passed');
  });
}

async function expectFailure(cluster: Cluster, name: string, message: RegExp, ...words: string[]) {
  const [fw1] = pairOf(cluster);
  const { traffic } = await expectDrill(fw1, 'failed', ...words);
  const failed = traffic.interfaces.filter(({ result }) => result === 'failed');
  expect(failed.map((it) => it.name)).toEqual([name]);
  expect(traffic.message).toMatch(message);
  expect(await cluster.waitActive()).toBe(fw1);
}

/** B keeps the MAC address that the VIP has on this interface of fw1. */
async function ignoringArp(cluster: Cluster, device: string, work: () => Promise<unknown>) {
  const [{ address }] = JSON.parse(await shell(pairOf(cluster)[0], `ip -j link show ${device}`));
  const entry = `${plan.virtualRight} dev eth0`;
  await cluster.hosts.b.ip([`neighbour replace ${entry} lladdr ${address} nud permanent`]);
  await work();
  await cluster.hosts.b.ip([`neighbour delete ${entry}`]);
}

/** Each start of keepalived gets this change to its file. */
function editKeepalived({ keepalived }: Firewall, edit: (text: string) => string): void {
  const configure = keepalived.configure.bind(keepalived);
  keepalived.configure = () => {
    const file = configure();
    writeFileSync(file, edit(readFileSync(file, 'utf8')));
    return file;
  };
}

describe('without path checks, a drill', () => {
  const step = sharedCluster({
    firewalls: 2,
    rules: { ipv6: true, extra: ['-A FORWARD -p icmp -j ACCEPT'] },
    sysctls: { 'net.netfilter.nf_conntrack_acct': 0 },
    sections: {
      cluster: {
        name: 'lab',
        members,
        virtualAddresses: virtualAddresses(true),
        pathChecks: 'off',
      },
    },
  });

  step('reports that idle sessions are no traffic to judge by', async (cluster) => {
    const idle = await cluster.openSessions({ sessions: 10, intervalMs: 3_600_000 });
    const { traffic } = await expectDrill(pairOf(cluster)[0], 'untested');
    expect(traffic.message).toContain('no traffic to judge by');
    await idle.close();
  });

  step('passes with a ping and one sparse IPv6 session, and removes its rules', (cluster) =>
    withSessions(cluster, { sessions: 1, intervalMs: 2_000, host: plan.hostB6 }, async () => {
      const ping = cluster.hosts.a.spawn('ping', ['-q', '-w', '30', plan.hostB], {
        stdio: 'ignore',
      });
      const { traffic } = await expectDrill(pairOf(cluster)[0], 'passed');
      ping.kill();
      expect(traffic.interfaces.map((it) => `${it.name} ${it.family} ${it.continued}`)).toEqual([
        'eth0 ipv4 1',
        'eth0 ipv6 1',
        'eth1 ipv4 1',
        'eth1 ipv6 1',
      ]);
      for (const it of cluster.firewalls)
        expect(await shell(it, 'nft list tables')).not.toContain('drill');
    }),
  );

  step('passes while short sessions come and go', (cluster) =>
    withSessions(cluster, {}, async (sessions) => {
      await sessions.visit(100);
      await expectDrill(pairOf(cluster)[0], 'passed');
      await sessions.leave();
    }),
  );

  step('is untested if the watched sessions close before the move', async (cluster) => {
    const [fw1, fw2] = pairOf(cluster);
    await cluster.waitReady();
    const sessions = await cluster.openSessions({ sessions: 10 });
    const close = async () => {
      await expect.poll(() => shell(fw2, 'nft list tables')).toContain('drill');
      await sessions.close();
    };
    const [{ traffic }] = await Promise.all([expectDrill(fw1, 'untested'), close()]);
    expect(traffic.message).toContain('paused or closed');
  });

  step('fails if a router ignores gratuitous ARP, and returns despite --stay', (cluster) =>
    withFault(cluster, () =>
      ignoringArp(cluster, 'eth0', () =>
        expectFailure(cluster, 'eth0', /on eth0 .* virtual MAC/, '--stay'),
      ),
    ),
  );

  step('fails if the target cannot route the packets', (cluster) =>
    withFault(cluster, async () => {
      const [, fw2] = pairOf(cluster);
      await shell(fw2, `ip route add blackhole ${plan.hostB}`);
      await expectFailure(cluster, 'eth1', /on eth1, but did not forward/);
      await shell(fw2, `ip route delete blackhole ${plan.hostB}`);
    }),
  );

  for (const [link, name] of [
    ['right', 'eth0'],
    ['left', 'eth1'],
  ] as const) {
    step(`fails if the target's ${name} has a carrier and passes nothing`, (cluster) =>
      withFault(cluster, async () => {
        await cluster.topology.setBlocked(2, true, [link]);
        await expectFailure(cluster, name, /Check (its|the) switch port/);
        await cluster.topology.setBlocked(2, false, [link]);
      }),
    );
  }
});

// It has its own cluster, because only the first drill that leaves traffic behind replaces the entry.
it('a drill finds a router that ignores ARP, although the session gets a new conntrack id', () =>
  withCluster({ firewalls: 2 }, (cluster) =>
    withSessions(cluster, { sessions: 1 }, async () => {
      const currentId = await pinOnlySession(pairOf(cluster)[0]);
      const before = await currentId();
      await ignoringArp(cluster, 'eth0', () => expectFailure(cluster, 'eth0', /virtual MAC/));
      expect(await currentId()).not.toBe(before);
    }),
  ));

it('a drill passes with priorities 150 and 100, and a virtual MAC cures a router that ignores ARP', () =>
  withCluster(
    { firewalls: 2, rules: { extra: ['-A FORWARD -i vrrp+ -j ACCEPT'] } },
    (cluster) =>
      withSessions(cluster, { intervalMs: 2_000 }, async () => {
        const [fw1] = pairOf(cluster);
        const [, device] = /(vrrp\S+)/.exec(
          await shell(fw1, `ip -o address show to ${plan.virtualRight}`),
        )!;
        await ignoringArp(cluster, device!, async () => {
          const { moves } = await expectDrill(fw1, 'passed');
          // A return by preemption has no time.
          expect(moves[1]?.takeoverMs).toBeGreaterThan(0);
        });
      }),
    async (cluster) => {
      for (const it of cluster.firewalls) {
        editKeepalived(it, (text) =>
          text
            .replace(/^ *priority \d+/gm, `use_vmac\npriority ${it.index === 1 ? 150 : 100}`)
            .replace(/ weight \d+/g, ' weight 52')
            .replace(/ dev eth\d/g, ''),
        );
      }
    },
  ));

it('a drill waits for a slow failover hook', () => {
  const hook = ['/bin/sh', '-c', '[ "$0" = release ] || . "$DIRECTORY.move"'];
  const sections = { cluster: { name: 'lab', members }, vrrp: undefined, failover: { hook } };
  const environment = (DIRECTORY: string) => ({ DIRECTORY });
  return withMachines({ firewalls: 2, sections, environment }, async (cluster) => {
    for (const it of cluster.firewalls) {
      const routes = [cluster.hosts.a, cluster.hosts.b].map(
        ({ name }, side) => `ip -n ${name} route replace default via 192.168.${side}.1${it.index}`,
      );
      writeFileSync(`${it.directory}.move`, routes.join(it.index === 2 ? '; sleep 4; ' : '; '));
      await shell(it, 'iptables -t nat -F');
      it.startRaftwall();
    }
    const [fw1] = pairOf(cluster);
    await cluster.waitReady();
    await fw1.raftwall.command(['transfer', 'fw1']);
    await expect.poll(() => cluster.hosts.b.exec('ip', ['route'])).toContain('via 192.168.1.11');
    await withSessions(cluster, {}, () => expectDrill(fw1, 'passed'));
  });
});
