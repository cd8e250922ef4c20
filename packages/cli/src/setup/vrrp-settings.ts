import { isLinkLocal } from '@raftwall/daemon/config';
import type { SharedSections } from '@raftwall/daemon/setup';
import {
  type Check,
  checksInForce,
  type KeepalivedConf,
  type KeepalivedSource,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import { importOf } from '../import/keepalived.ts';
import { divisionOf } from './group-selectors.ts';
import { hasVip, type Machine } from './machine.ts';

/** What `init` takes from keepalived.conf. */
export interface VrrpSettings {
  readonly sections: Pick<SharedSections, 'cluster' | 'vrrp' | 'capture' | 'replication'>;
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
  const { selections, isAsymmetric } =
    units.length > 1
      ? divisionOf(units, source, machine.routes, areTogether(units, machine))
      : { selections: [], isAsymmetric: false };
  const groups = selections.map(({ instances, select }, i) => {
    return { name: `group${i + 1}`, select, virtualAddresses: distinctVips(vipsOf(instances)) };
  });
  const isBackup = (unit: Unit): boolean =>
    machine.isKeepalivedRunning && !hasVip(machine, distinctVips(vipsOf(unit)));
  const sections = {
    cluster: { virtualAddresses: addressEntries, ...(timing ? { timing } : {}) },
    vrrp: { mode: 'follow', advertIntervalMs, ...(units.length > 1 ? { groups } : {}) },
    capture: destroyHoldMs ? { destroyHoldMs } : {},
    ...(isAsymmetric && { replication: { asymmetric: true } }),
  };
  const notes = [
    ...(units.length > 1 ? [severalGroupsNote] : []),
    ...(isAsymmetric ? [asymmetricNote] : []),
    ...(units.some(isBackup) ? [backupNote] : []),
    ...(machine.isKeepalivedRunning ? [] : [stoppedNote]),
  ];
  return { sections, notes };
}

const severalGroupsNote =
  'The VIPs can move separately, so vrrp.groups has several traffic groups. A flow is replicated only if the select of a group matches it. Check each select before other firewalls join.';
const asymmetricNote =
  'A connection between the networks of two groups can pass one firewall, and its replies another. So replication.asymmetric is set.';
const backupNote =
  "This firewall is BACKUP. It does not get the MASTER's flows from raftwall until the MASTER has joined. Join the firewall that has the VIPs last.";
const stoppedNote =
  'keepalived is not running here. Once it runs, this firewall may take the VIPs. If another firewall has them now, run init there instead.';

/** Equal for checks with the same effect on instances that move together, where the link of one counts for all. */
export function checksText(checks: readonly Check[], together: Unit): string {
  const links = together.flatMap((it) => [it.device, ...it.addresses.map(({ device }) => device)]);
  const isLink = ({ kind, name, weight, reverse }: Check): boolean =>
    kind === 'interface' && weight === 0 && !reverse && links.includes(name);
  const others = checks.filter((it) => !isLink(it));
  return others
    .map((it) => `${it.kind} ${it.name} ${it.weight} ${it.reverse}`)
    .sort()
    .join();
}

/** Instances outside a sync group are put into one only if they move together anyway: with the same checks, priority and state. */
function unitsOf(conf: KeepalivedConf, machine: Machine): readonly Unit[] {
  const { groups, instances } = conf;
  const grouped = groups.map(({ members }) => instances.filter((it) => members.includes(it.name)));
  const loose = instances.filter((it) => !grouped.flat().includes(it)).map((it) => [it]);
  const units = [...grouped, ...loose].filter((unit) => vipsOf(unit).length > 0);
  const checksOf = (unit: Unit, together: Unit): string =>
    [...new Set(unit.map((it) => checksText(checksInForce(conf, it), together)))].join(';');
  return [...new Set(units.map((it) => checksOf(it, instances)))].flatMap((checks) => {
    const alike = units.filter((it) => checksOf(it, instances) === checks);
    const kinds = alike.map((it) => `${it[0]?.nopreempt} ${checksOf(it, alike.flat())}`);
    const isOne = new Set(kinds).size === 1 && areTogether(alike, machine);
    return isOne && alike.filter((it) => grouped.includes(it)).length <= 1 ? [alike.flat()] : alike;
  });
}

function areTogether(units: readonly Unit[], machine: Machine): boolean {
  const kinds = units.map(
    (it) => `${it[0]?.priority} ${hasVip(machine, distinctVips(vipsOf(it)))}`,
  );
  return new Set(kinds).size === 1;
}
