import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Cluster, type Namespace, waitOwners } from '../../../src/index.ts';

export const siteTable =
  'table inet site { set paid { type ipv6_addr; flags interval; }; map ports { type ipv4_addr . inet_service : verdict; }; }';

/** The empty sets that the recorded settings name. */
export async function declareSets(namespace: Namespace): Promise<void> {
  await namespace.exec('nft', [siteTable]);
  await namespace.exec('ipset', ['create', 'banned', 'hash:net', 'comment']);
}

/** Puts the entries of feature level 3 into the log. No element has a timeout, because the data is opened years later. */
export async function makeSharedState(cluster: Cluster): Promise<void> {
  const { raftwall, namespace } = await cluster.waitActive();
  const apply = (text: string) => {
    writeFileSync(join(cluster.directory, 'settings.yaml'), text);
    return raftwall.command(['config', 'apply', join(cluster.directory, 'settings.yaml')]);
  };
  await raftwall.command(['token', 'create']);
  await apply('steering: { outside: eth0, inside: eth1 }');
  await waitOwners(cluster, cluster.firewalls);
  await apply(
    'steering:\nsets: [{ nft: inet site paid }, { nft: inet site ports }, { ipset: banned }]',
  );
  await namespace.exec('nft', [
    'add element inet site paid { 2001:db8::/48, 2001:db8:5::1 comment "guest" }; add element inet site ports { 192.0.2.1 . 22 : drop }',
  ]);
  await namespace.exec('ipset', ['add', 'banned', '198.51.100.0/24', 'comment', 'scanner']);
  for (const it of cluster.firewalls) {
    const listing = () => it.namespace.exec('sh', ['-c', 'nft list table inet site; ipset save']);
    await expect.poll(listing).toMatch(/guest.*drop.*scanner/s);
  }
}
