import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import { unitOf } from './keepalived-unit.ts';
import type { DaemonConfig, TrafficGroupOptions } from './options.ts';
import { bareAddresses, type VirtualAddressPlacement } from './virtual-address.ts';

/**
 * The configuration with all VIPs that keepalived.conf gives its traffic groups. They come after those of `cluster.virtualAddresses`.
 * Members compare the configuration without them, because each has its own keepalived.conf.
 */
export function withDeclaredVips(config: DaemonConfig, conf: KeepalivedConf | null): DaemonConfig {
  return withVipsOf(() => true, config, conf);
}

/**
 * The configuration with the VIPs whose presence shows the MASTER. If a group lists any, only those count:
 * an edit that keepalived has not loaded yet may name an address that a standby still has.
 */
export function withMasterVips(config: DaemonConfig, conf: KeepalivedConf | null): DaemonConfig {
  return withVipsOf((group) => group.virtualAddresses.length === 0, config, conf);
}

function withVipsOf(
  isChosen: (group: TrafficGroupOptions) => boolean,
  config: DaemonConfig,
  conf: KeepalivedConf | null,
): DaemonConfig {
  const { cluster, vrrp } = config;
  if (vrrp === null || conf === null) return config;
  const unlisted = vrrp.groups.map((group): VirtualAddressPlacement[] =>
    (isChosen(group) ? unitOf(conf, group).instances : [])
      .flatMap(({ addresses }) => addresses)
      .filter(({ address }) => !cluster.virtualAddresses.includes(address))
      .map(({ address, device }) => ({ address, device, prefixLength: null })),
  );
  const placements = [...cluster.virtualAddressPlacements, ...unlisted.flat()];
  const groups = vrrp.groups.map((group, at) => ({
    ...group,
    virtualAddresses: [...group.virtualAddresses, ...bareAddresses(unlisted[at]!)],
  }));
  return {
    ...config,
    cluster: {
      ...cluster,
      virtualAddresses: bareAddresses(placements),
      virtualAddressPlacements: placements,
    },
    vrrp: { ...vrrp, groups },
  };
}
