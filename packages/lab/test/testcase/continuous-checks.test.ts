import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Cluster } from '../../src/index.ts';
import { diagnose } from '../support/doctor.ts';
import { sharedCluster, withCluster } from '../support/with-cluster.ts';

const soon = { timeout: 5_000, interval: 200 };
const healthOf = async (cluster: Cluster) =>
  (await cluster.firewall('fw1').raftwall.status()).health;
const listed = (cluster: Cluster, list: 'problems' | 'advice') => async () =>
  (await healthOf(cluster))[list].map(({ code, member }) => `${code} ${member}`);

describe('another member', () => {
  const it = sharedCluster({});

  it('reports a sysctl that endangers sessions, and doctor lists it once', async (cluster) => {
    const fw3 = cluster.firewall('fw3');
    await fw3.namespace.sysctl({ 'net.netfilter.nf_conntrack_events': 0 });
    await expect.poll(listed(cluster, 'problems'), soon).toContain('kernel-events-off fw3');
    expect((await healthOf(cluster)).sessionsSafe).toBe(false);
    const { findings } = await diagnose(cluster, fw3);
    expect(findings.filter((it) => it.code === 'kernel-events-off')).toMatchObject([
      { check: 'kernel.events' },
    ]);
    await fw3.namespace.sysctl({ 'net.netfilter.nf_conntrack_events': 1 });
    await expect.poll(listed(cluster, 'problems')).toEqual([]);
  });

  it('reports an error in keepalived.conf until it is fixed', async (cluster) => {
    const file = join(cluster.firewall('fw3').directory, 'run', 'keepalived.conf');
    const text = readFileSync(file, 'utf8');
    writeFileSync(file, text.replace('state BACKUP', 'state BACKUP\nnopreempt'));
    await expect.poll(listed(cluster, 'problems'), soon).toContain('keepalived-misconfigured fw3');
    writeFileSync(file, text);
    await expect.poll(listed(cluster, 'problems'), soon).toEqual([]);
  });

  it('shows a default sysctl and a new rule as advice, and stays healthy', async (cluster) => {
    for (const { namespace } of cluster.firewalls) {
      await namespace.sysctl({ 'net.netfilter.nf_conntrack_tcp_loose': 1 });
      await namespace.exec(
        'iptables',
        '-t nat -A POSTROUTING -s 192.168.0.7 -j MASQUERADE'.split(' '),
      );
    }
    const { raftwall } = cluster.firewall('fw1');
    await expect.poll(listed(cluster, 'advice')).toContain('nat-not-replicated fw3');
    await expect
      .poll(() => raftwall.command(['status']), { interval: 500 })
      .toContain('advice   fw1, fw2, fw3: nf_conntrack_tcp_loose is 1 [kernel-settings]\n');
    expect(await raftwall.metrics()).toContain(
      'raftwall_advice{code="kernel-settings",member="fw3"} 1',
    );
    await expect
      .poll(() => healthOf(cluster))
      .toMatchObject({ severity: 'ok', sessionsSafe: true });
  });
});

it.each([
  { mode: 'strict' },
  { mode: 'lead', firewalls: 2, witness: true },
  { twoPairs: true },
] as const)('a healthy cluster has no problem: %j', (options) =>
  withCluster(options, async (cluster) => {
    await expect.poll(listed(cluster, 'advice')).toContain('config-warning fw2');
    await expect.poll(listed(cluster, 'problems')).toEqual([]);
  }),
);
