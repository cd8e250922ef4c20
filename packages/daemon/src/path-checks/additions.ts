import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import type { TakeoverAdditions } from '@raftwall/replicator';
import { unitOf } from '../config/keepalived-unit.ts';
import type { DaemonConfig } from '../config/options.ts';
import type { JoinedVrrp } from '../vrrp/vrrp.ts';

const unknown: TakeoverAdditions = {
  vips: new Map(),
  groupVips: [],
  routes: [],
  hasRules: false,
  hasBackupScript: false,
  isWhole: false,
};

/** @returns a function whose result is the same object until keepalived.conf changes */
export function additionsReader(
  config: DaemonConfig,
  group: string,
  vrrp: Pick<JoinedVrrp, 'conf'>,
): () => TakeoverAdditions {
  const options = config.vrrp?.groups.find(({ name }) => name === group);
  let known: KeepalivedConf | null = null;
  let additions = unknown;
  return () => {
    const conf = vrrp.conf();
    if (conf === null || conf === known || options === undefined) return additions;
    const vips = conf.instances.flatMap((it) => it.addresses);
    const groupVips = unitOf(conf, options).instances.flatMap((it) => it.addresses);
    known = conf;
    additions = {
      ...unknown,
      ...conf.additions,
      vips: new Map(vips.map((it) => [it.address, it.device])),
      groupVips: groupVips.map((it) => it.address),
    };
    return additions;
  };
}
