import {
  KeepalivedConfigError,
  type KeepalivedGroup,
  keepalivedConfig,
  type PlacedAddress,
} from '@raftwall/keepalived';
import type { DaemonConfig, TrafficGroupOptions } from '../config/options.ts';
import { type Interfaces, placeAddresses } from './address-placement.ts';

const advertIntervalMsDefault = 300;
const firstRouterId = 51;

/**
 * keepalived's configuration for this node: what the configuration file says, and where on this machine the networks of the
 * virtual addresses are.
 *
 * @param fifoUser The owner of the FIFO; null for root.
 * @throws {KeepalivedConfigError} If there is no `vrrp`, or a virtual address belongs to no network or group.
 */
export function keepalivedFile(
  config: DaemonConfig,
  interfaces: Interfaces,
  fifoUser: string | null = null,
): string {
  const { vrrp, cluster, node } = config;
  if (vrrp === null) throw new KeepalivedConfigError('the configuration has no section vrrp');
  const bare = vrrp.groups.find(({ virtualAddresses }) => virtualAddresses.length === 0);
  if (bare !== undefined)
    throw new KeepalivedConfigError(
      `cluster.virtualAddresses lists no VIP for ${bare.instance.name}. Add the VIPs that keepalived should move`,
    );
  const index = cluster.members.findIndex(({ id }) => id === node.id) + 1;
  const placed = placeAddresses(cluster.virtualAddressPlacements, interfaces);
  const text = keepalivedConfig({
    ...{ mode: vrrp.mode, fifo: vrrp.fifo, fifoUser, firstRouterId },
    advertIntervalMs: vrrp.advertIntervalMs ?? advertIntervalMsDefault,
    index: index > 0 ? index : cluster.members.length + 1,
    isFast: vrrp.fastFailover === true,
    groups: vrrp.groups.map((group) => ({
      ...groupOf(group, placed),
      ...(vrrp.priority && { priority: vrrp.priority }),
    })),
  });
  return `# keepalived for member ${node.id} of cluster ${cluster.name}, vrrp.mode ${vrrp.mode}\n${text}`;
}

function groupOf(
  { instance, trackFile, virtualAddresses }: TrafficGroupOptions,
  placed: readonly PlacedAddress[],
): KeepalivedGroup {
  const addresses = placed.filter(({ address }) => virtualAddresses.includes(address));
  return { ...instance, trackFile, addresses };
}
