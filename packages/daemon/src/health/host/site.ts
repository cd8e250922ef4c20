import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import type { NodeStatus } from '@raftwall/replicator';
import type { DaemonConfig, VrrpOptions } from '../../config/options.ts';

/** What the checks of one machine need to know of the others. */
export interface Site {
  readonly arePrioritiesKnown: boolean;
  /** Another firewall has joined, and is not in a trial. */
  readonly hasLivePeer: boolean;
  /** Addresses that another firewall has or can get. */
  readonly elsewhere: readonly string[];
}

export function siteOf(
  status: Pick<NodeStatus, 'node' | 'members'> | null,
  conf: KeepalivedConf | null,
): Site {
  const others = status?.members.filter(({ id }) => id !== status.node) ?? [];
  const vips = conf?.instances.flatMap(({ addresses }) => addresses.map((it) => it.address)) ?? [];
  const arePrioritiesKnown = status?.members.every(
    ({ witness, vrrpPriorities = {} }) => witness || Object.keys(vrrpPriorities).length > 0,
  );
  return {
    arePrioritiesKnown: arePrioritiesKnown ?? false,
    hasLivePeer: others.some(
      ({ witness, trial, role }) => !witness && !trial && role !== 'learner',
    ),
    elsewhere: [...vips, ...others.flatMap(({ addresses = [] }) => addresses)],
  };
}

/** The options that keepalived.conf must fit; null in a trial. */
export function vrrpInForce(config: DaemonConfig | null): VrrpOptions | null {
  return config?.kernel.apply ? config.vrrp : null;
}
