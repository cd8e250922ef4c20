import type { KeepalivedConf, SyncGroup, VrrpInstance } from '@raftwall/keepalived/conf';
import type { TrafficGroupOptions } from './vrrp-options.ts';

/** What moves together with a traffic group. An instance brings its sync group along. */
export interface Unit {
  readonly syncGroup: SyncGroup | undefined;
  readonly instances: readonly VrrpInstance[];
}

export function unitOf(
  { groups, instances }: KeepalivedConf,
  { instance: { kind, name } }: TrafficGroupOptions,
): Unit {
  const syncGroup = groups.find((it) =>
    kind === 'GROUP' ? it.name === name : it.members.includes(name),
  );
  const members = new Set(syncGroup?.members ?? (kind === 'GROUP' ? [] : [name]));
  return { syncGroup, instances: instances.filter((it) => members.has(it.name)) };
}
