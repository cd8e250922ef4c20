import { canonicalPrefix, isLinkLocal, parsePrefix } from '@raftwall/daemon/config';
import {
  all,
  type KeepalivedConf,
  type KeepalivedSource,
  type VrrpInstance,
} from '@raftwall/daemon/keepalived-conf';
import { overlap, type PriorityBand, type SharedSections } from '@raftwall/daemon/setup';
import { importOf } from '../import/keepalived.ts';
import { hasVip, type Machine, vrrpPath } from './machine.ts';
import { bandOf } from './priorities.ts';

/** What `init` takes from keepalived.conf. */
export interface VrrpSettings {
  readonly sections: Pick<SharedSections, 'cluster' | 'vrrp' | 'capture'>;
  readonly bands: readonly PriorityBand[];
  readonly notes: readonly string[];
}

/** Instances that move together. */
type Unit = readonly VrrpInstance[];

/** The name of a group's track file. A single group has no name. */
export function trackName(group: string): string {
  return group === 'default' ? 'ready' : `ready-${group}`;
}

/** Link-local VIPs do not tell groups apart: several may have the same one. */
export function distinctVips(vips: readonly string[]): readonly string[] {
  const distinct = vips.filter((it) => !isLinkLocal(it));
  return distinct.length > 0 ? distinct : vips;
}

export function vipsOf(instances: Unit): readonly string[] {
  return [...new Set(instances.flatMap(({ addresses }) => addresses.map((it) => it.address)))];
}

/** The names of instances are left out of the result, because each firewall has its own. */
export function vrrpSettings(source: KeepalivedSource, machine: Machine): VrrpSettings {
  const { conf } = source;
  const { addressEntries, advertIntervalMs, destroyHoldMs, timing } = importOf(conf, '');
  const units = unitsOf(conf, machine);
  const names = units.map((_, i) => (units.length === 1 ? 'default' : `group${i + 1}`));
  const groups = selectorsOf(units, source).map((prefixes, i) => {
    return {
      name: names[i],
      select: { prefixes },
      virtualAddresses: distinctVips(vipsOf(units[i]!)),
    };
  });
  const isBackup = (unit: Unit): boolean =>
    machine.isKeepalivedRunning && !hasVip(machine, distinctVips(vipsOf(unit)));
  const bands = units.map(
    (unit, i) =>
      presentBand(conf, unit, vrrpPath(machine, trackName(names[i]!))) ??
      bandOf({
        priority: Math.max(...unit.map(({ priority }) => priority)),
        isBackup: isBackup(unit),
        isHeldBack: unit.some((it) => it.nopreempt || it.preemptDelayMs > 0),
      }),
  );
  const sections = {
    cluster: { virtualAddresses: addressEntries, ...(timing ? { timing } : {}) },
    vrrp: { mode: 'follow', advertIntervalMs, ...(units.length > 1 ? { groups } : {}) },
    capture: destroyHoldMs ? { destroyHoldMs } : {},
  };
  const notes = [
    ...(units.length > 1 ? [severalGroupsNote] : []),
    ...(units.some(isBackup) ? [backupNote] : []),
    ...(machine.isKeepalivedRunning ? [] : [stoppedNote]),
  ];
  return { sections, bands, notes };
}

const severalGroupsNote =
  'The VIPs can move separately, so vrrp.groups has several traffic groups. A flow is replicated only if the select of a group matches it. Check those prefixes before other firewalls join.';
const backupNote =
  'This firewall is BACKUP. Its priority is lowered, so that it does not take the VIPs when it is ready. Join the firewall that has the VIPs last.';
const stoppedNote =
  'keepalived is not running here. Once it runs, this firewall takes the VIPs. If another firewall has them now, run init there instead.';

/** Instances outside a sync group are put into one, unless their priorities or states show that they are meant to be apart. */
function unitsOf({ groups, instances }: KeepalivedConf, machine: Machine): readonly Unit[] {
  const grouped = groups.map(({ members }) => instances.filter((it) => members.includes(it.name)));
  const loose = instances.filter((it) => !grouped.flat().includes(it)).map((it) => [it]);
  const units = [...grouped, ...loose].filter((unit) => vipsOf(unit).length > 0);
  const kinds = units.map(
    (it) => `${it[0]?.priority} ${hasVip(machine, distinctVips(vipsOf(it)))}`,
  );
  return groups.length <= 1 && new Set(kinds).size === 1 ? [units.flat()] : units;
}

/** The networks of each unit's VIPs. If units share a network, the VIPs themselves, which match flows with NAT to them. */
function selectorsOf(units: readonly Unit[], { top }: KeepalivedSource): readonly string[][] {
  const lists = all(top, 'vrrp_instance').flatMap(({ body }) =>
    all(body, 'virtual_ipaddress', 'virtual_ipaddress_excluded'),
  );
  const written = lists.flatMap(({ body }) => body.map(({ keyword }) => keyword));
  const hosts = units.map((unit) => distinctVips(vipsOf(unit)).map((it) => canonicalPrefix(it)!));
  const networks = hosts.map((own) => {
    const entries = written.filter((it) => own.includes(canonicalPrefix(it.split('/')[0]!) ?? ''));
    return [...new Set(entries.flatMap((it) => canonicalPrefix(it) ?? []))];
  });
  const touches = (a: string, b: string): boolean => overlap(parsePrefix(a)!, parsePrefix(b)!);
  const isShared = networks.some((own, i) =>
    networks.slice(0, i).some((other) => own.some((a) => other.some((b) => touches(a, b)))),
  );
  return isShared ? hosts : networks;
}

/** A file that already has raftwall's track file keeps its priorities. */
function presentBand(conf: KeepalivedConf, unit: Unit, trackFile: string): PriorityBand | null {
  const weight = conf.trackFiles.find(({ file }) => file === trackFile)?.weight;
  return weight === undefined ? null : { priority: unit[0]!.priority, weight };
}
