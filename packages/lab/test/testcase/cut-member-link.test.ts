import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { withCluster } from '../support/with-cluster.ts';

it('M9 a standby without its member link names the link, and advises no removal of the MASTER', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    const status = () => fw2.raftwall.command(['status']).catch(String);
    const log = () => readFileSync(join(fw2.directory, 'run/raftwalld.log'), 'utf8');
    const start = log().length;
    await cluster.topology.setLink(fw2.index, 'members', 'down');
    await expect.poll(() => log().slice(start)).toContain('"problem":"no-quorum"');
    await expect.poll(status).toContain('Check the cable');
    const text = await status();
    expect(text).toContain('fw2 cannot reach fw1 over the member link.');
    expect(text + log().slice(start)).not.toMatch(/--force|No reachable firewall/);
    expect(cluster.holder).toBe(fw1);

    await fw1.powerLoss();
    await expect.poll(() => fw2.raftwall.read('/v1/status')).toContain('remove fw1 --force');
  }));

it('U2 a standby without its member link cannot remove the MASTER by force, until that has died', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    const remove = () => fw2.raftwall.command(['members', 'remove', 'fw1', '--force']);
    const hasQuorum = async () => (await fw2.raftwall.status()).quorum;
    await cluster.topology.setLink(fw2.index, 'members', 'down');
    await expect.poll(hasQuorum).toBe(false);
    await expect(remove()).rejects.toThrow(/fw2 is BACKUP, so fw1 may still have the VIPs/);
    await cluster.topology.setLink(fw2.index, 'members', 'up');
    await expect.poll(hasQuorum).toBe(true);
    expect(cluster.holder).toBe(fw1);

    await cluster.topology.setLink(fw2.index, 'members', 'down');
    await expect.poll(hasQuorum).toBe(false);
    await fw1.powerLoss();
    await remove();
    await expect.poll(hasQuorum).toBe(true);
    expect(cluster.holder).toBe(fw2);
  }));
