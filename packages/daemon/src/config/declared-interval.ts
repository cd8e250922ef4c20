import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import { unitOf } from './keepalived-unit.ts';
import type { DaemonConfig } from './options.ts';

/** The configuration with the longest `advert_int` of its traffic groups, unless `vrrp.advertIntervalMs` is longer. */
export function withDeclaredInterval(
  config: DaemonConfig,
  conf: KeepalivedConf | null,
): DaemonConfig {
  const { vrrp } = config;
  if (vrrp === null || conf === null) return config;
  const declared = vrrp.groups
    .flatMap((group) => unitOf(conf, group).instances)
    .map(({ advertIntervalMs }) => advertIntervalMs);
  if (declared.length === 0) return config;
  const advertIntervalMs = Math.max(...declared, vrrp.advertIntervalMs ?? 0);
  return { ...config, vrrp: { ...vrrp, advertIntervalMs } };
}
