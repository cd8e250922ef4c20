import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type Firewall, firewallAddresses, plan } from '../../src/index.ts';
import { diagnose, troubles } from '../support/doctor.ts';
import { withCluster } from '../support/with-cluster.ts';

it('K15 doctor: nothing is wrong with a good cluster, whoever is asked, and with a witness', async () => {
  await withCluster({ firewalls: 2, witness: true }, async (cluster) => {
    for (const firewall of cluster.firewalls) {
      const diagnosis = await diagnose(cluster, firewall);
      expect(troubles(diagnosis)).toEqual([]);
      expect(diagnosis).toMatchObject({ exitCode: 0, ok: true });
      const compared = diagnosis.findings.find(({ check }) => check === 'members.ruleset');
      expect(compared?.found).toMatch(/^equal on all members \([2-9]\d* compared\)$/);
    }
  });
});

it('K15 doctor: each of several sabotages is found by name', async () => {
  await withCluster({}, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    expect(troubles(await diagnose(cluster, fw1))).toEqual([]);

    await fw3.namespace.sysctl({ 'net.netfilter.nf_conntrack_udp_timeout_stream': 77 });
    await fw2.namespace.exec('iptables', ['-A', 'FORWARD', '-p', 'udp', '-j', 'ACCEPT']);
    await fw3.namespace.exec('nft', [
      'add table inet extra; add chain inet extra c { type filter hook forward priority 9; }; add rule inet extra c drop',
    ]);
    const others = troubles(await diagnose(cluster, fw1));
    expect(others).toEqual([
      'members.ruleset: The rules of iptables filter differ. Only on fw2: `-A FORWARD -p udp -j ACCEPT`.',
      expect.stringMatching(
        /^members.ruleset: The rules of nft inet extra differ. Only on fw3: .*chain c: drop/,
      ),
      expect.stringMatching(
        /^members\.sysctl: net\.netfilter\.nf_conntrack_udp_timeout_stream: fw1, fw2 have \d+; fw3 has 77\.$/,
      ),
    ]);

    await fw1.namespace.sysctl({ 'net.netfilter.nf_conntrack_events': 0 });
    const masquerade = '-t nat -A POSTROUTING -o eth0 -s 192.168.0.7 -j MASQUERADE';
    await fw1.namespace.exec('iptables', masquerade.split(' '));
    const own = await diagnose(cluster, fw1);
    expect(own).toMatchObject({ exitCode: 1, ok: false });
    expect(troubles(own)).toEqual(
      expect.arrayContaining([
        'kernel.events: nf_conntrack_events is 0',
        expect.stringMatching(
          /^ruleset\.masquerade: .*-s 192\.168\.0\.7\/32 -o eth0 -j MASQUERADE/,
        ),
        expect.stringMatching(
          /^members\.ruleset: The rules of iptables nat differ\. Only on fw1: /,
        ),
        expect.stringMatching(/^members\.sysctl: net\.netfilter\.nf_conntrack_events: fw1 has 0;/),
      ]),
    );
  });
});

it('doctor finds what is wrong in keepalived.conf, and works when the daemon is down', async () => {
  await withCluster({}, async (cluster) => {
    const [fw1, , fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    const file = join(cluster.directory, fw1.id, 'run', 'keepalived.conf');
    const spoilt = join(cluster.directory, 'keepalived.conf');
    const text = readFileSync(file, 'utf8');
    writeFileSync(
      spoilt,
      text.replace(/^ *192\.168\.1\.100.*\n/m, '').replace(/^ *sync_group_tracking_weight\n/m, ''),
    );
    expect(troubles(await diagnose(cluster, fw1, spoilt))).toEqual([
      expect.stringMatching(/^keepalived\.virtual-addresses: 192\.168\.1\.100 is in cluster/),
      expect.stringMatching(/^keepalived\.track-file: .*without sync_group_tracking_weight$/),
    ]);

    await fw3.stopDaemon();
    const down = await diagnose(cluster, fw3);
    expect(down.exitCode).toBe(1);
    expect(troubles(down)).toEqual([expect.stringMatching(/^daemon\.reachable: /)]);
    expect(down.findings.map(({ check }) => check)).toContain('keepalived.track-file');
    expect(troubles(await diagnose(cluster, fw1))).toContain(
      'members.survey: fw3 did not report its settings',
    );
  });
});

it('doctor reports NAT ports that overlap only when a standby forwards', async () => {
  const extra = [`-t nat -A POSTROUTING -s 192.168.0.0/28 -j SNAT --to ${plan.virtualRight}`];
  await withCluster({ rules: { extra } }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
    const { hostA: a, hostB: b } = cluster.topology;
    const traffic = await cluster.openSessions({ sessions: 5 });
    const found = async (): Promise<readonly string[]> => troubles(await diagnose(cluster, fw1));
    expect(await found()).toEqual([]);
    const { left, right } = firewallAddresses(fw2.index);
    await a.ip([`route replace ${plan.hostB} via ${left}`]);
    await b.ip([`route replace ${plan.virtualRight} via ${right}`]);
    await expect
      .poll(found)
      .toContainEqual(
        expect.stringMatching(/^members\.nat-ports: .* same ports of 192\.168\.1\.100 /),
      );
    await traffic.close();
  });
});
