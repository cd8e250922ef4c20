import type { VrrpInstanceOption } from '@raftwall/daemon/config';
import type { KeepalivedConf, SyncGroup, VrrpInstance } from '@raftwall/keepalived/conf';
import { CommandError } from '../errors.ts';
import { distinctVips, vipsOf } from './vrrp-settings.ts';

/** The part of this firewall's keepalived.conf that moves one traffic group. */
export interface Unit {
  readonly instances: readonly VrrpInstance[];
  /** Undefined if raftwalld follows an instance, or if the setup has to add the sync group. */
  readonly syncGroup: SyncGroup | undefined;
  /** What raftwalld follows. */
  readonly followed: VrrpInstanceOption;
}

/**
 * @param configured From raftwall.yaml, if that exists. It names a new sync group.
 * @throws {CommandError} If the file lacks one of the VIPs, or has them in several sync groups.
 */
export function unitWith(
  conf: KeepalivedConf,
  group: string,
  vips: readonly string[],
  configured?: VrrpInstanceOption,
): Unit {
  const next = 'Give keepalived.conf the same VIPs and sync groups as on the other firewalls.';
  const missing = vips.filter((it) => !vipsOf(conf.instances).includes(it));
  if (missing.length > 0) {
    throw new CommandError(`keepalived.conf lacks the cluster's VIP ${missing.join(', ')}`, next);
  }
  const wanted = distinctVips(vips);
  const named =
    configured?.kind === 'INSTANCE'
      ? [configured.name]
      : (conf.groups.find(({ name }) => name === configured?.name)?.members ?? []);
  const holders = conf.instances.filter(
    (it) => named.includes(it.name) || vipsOf([it]).some((vip) => wanted.includes(vip)),
  );
  if (holders.length === 0 && configured !== undefined) {
    const isGroup = configured.kind === 'GROUP';
    const keyword = isGroup ? 'vrrp_sync_group' : 'vrrp_instance';
    const names = (isGroup ? conf.groups : conf.instances).map(({ name }) => name);
    throw new CommandError(
      `raftwall.yaml names the ${keyword} ${configured.name}, which keepalived.conf does not have`,
      `Correct vrrp.instance. keepalived.conf has: ${names.join(', ') || 'none'}.`,
    );
  }
  const groups = conf.groups.filter(({ members }) =>
    holders.some((it) => members.includes(it.name)),
  );
  const [syncGroup, second] = groups;
  if (second !== undefined) {
    const names = groups.map(({ name }) => name).join(', ');
    throw new CommandError(`VIPs that move together are in several sync groups: ${names}`, next);
  }
  const instances = conf.instances.filter(
    (it) => holders.includes(it) || syncGroup?.members.includes(it.name),
  );
  const usualName = group === 'default' ? 'raftwall' : `raftwall_${group}`;
  const newName = configured?.kind === 'GROUP' ? configured.name : usualName;
  const followed: VrrpInstanceOption =
    syncGroup === undefined && (instances.length === 1 || configured?.kind === 'INSTANCE')
      ? { kind: 'INSTANCE', name: instances[0]!.name }
      : { kind: 'GROUP', name: syncGroup?.name ?? newName };
  return { instances, syncGroup, followed };
}
