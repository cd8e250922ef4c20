import { networkInterfaces } from 'node:os';
import { listText } from '@raftwall/admin-api/client';
import { type DaemonConfig, overlap, parsePrefix } from '@raftwall/daemon/config';

const privateRanges = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', 'fc00::/7'];
const offersMax = 3;

/** Offers this firewall's private addresses beside a VIP. The input rules must allow a spare link, so none is added unasked. */
export function spareLinkNotes(
  { cluster, node }: DaemonConfig,
  interfaces: ReturnType<typeof networkInterfaces> = networkInterfaces(),
): string[] {
  if (cluster.members.find(({ id }) => id === node.id)?.backupAddresses?.length) return [];
  const vips = cluster.virtualAddresses;
  const meetsAny = (cidr: string, others: readonly string[]): boolean =>
    others.some((it) => overlap(parsePrefix(cidr)!, parsePrefix(it)!));
  const offers = Object.entries(interfaces).flatMap(([name, all = []]) => {
    if (all.some(({ address }) => address === node.listen.host)) return [];
    const found = all.find(
      ({ address, cidr }) =>
        cidr && !vips.includes(address) && meetsAny(cidr, vips) && meetsAny(address, privateRanges),
    );
    return found ? `--backup-address ${found.address} (${name})` : [];
  });
  if (offers.length === 0) return [];
  return [
    `Replication stops if the member link fails. To use a network that you trust as a spare, add ${listText(offers.slice(0, offersMax), 'or')}.`,
  ];
}
