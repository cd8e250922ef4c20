import { type KeepalivedConf, takeoverAdditionsOf } from '@raftwall/keepalived/conf';
import type { TakeoverAdditions } from '@raftwall/replicator';
import type { DaemonConfig } from '../config/options.ts';
import type { JoinedVrrp } from '../vrrp/vrrp.ts';

/** @returns a function whose result is the same object until keepalived.conf changes */
export function additionsReader(
  config: DaemonConfig,
  vrrp: Pick<JoinedVrrp, 'conf'>,
): () => TakeoverAdditions {
  // Only where routes alone move the traffic is it certain that no program runs at a takeover.
  const isOnlyRouted =
    Boolean(config.routing ?? config.steering) && !config.vrrp && !config.failover;
  let known: KeepalivedConf | null = null;
  let additions: TakeoverAdditions = {
    vips: new Map(),
    routes: [],
    hasRules: false,
    isOpenEnded: !isOnlyRouted,
  };
  return () => {
    const conf = vrrp.conf();
    if (conf === null || conf === known) return additions;
    const vips = conf.instances.flatMap((it) => it.addresses);
    known = conf;
    additions = {
      ...takeoverAdditionsOf(conf),
      vips: new Map(vips.map((it) => [it.address, it.device])),
    };
    return additions;
  };
}
