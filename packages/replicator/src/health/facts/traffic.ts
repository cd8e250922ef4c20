import { policyOf } from '../../cluster/role/modes/policies.ts';
import type { BareStatus, GroupStatus } from '../../views/status.ts';
import { rowOf } from '../registry/problems.ts';
import type { Report } from '../report.ts';
import type { GroupTraffic } from '../summary.ts';
import { hiddenMastersOf } from './hidden-master.ts';
import { isLost, isSilent } from './quorum.ts';

type Reports = ReadonlyMap<string, Report>;

/** Which firewalls carry the traffic, and which can take over. */
export interface Traffic {
  readonly groups: readonly GroupTraffic[];
  /** The same for the summary. Another failover manager may put the VIPs on any firewall. */
  readonly shown: readonly GroupTraffic[];
  /** The firewalls that are fit to have the VIPs. */
  readonly able: readonly string[];
  /** Of the VIPs; null unless another failover manager moves them. */
  readonly owners: readonly string[] | null;
  readonly carriers: readonly string[];
  /** A standby is among the carriers. */
  readonly isRouted: boolean;
}

export function trafficOf(status: BareStatus, reports: Reports): Traffic {
  const able = status.members
    .filter(({ reachable, witness, connectionError }) => reachable && !witness && !connectionError)
    .filter(
      ({ id, ready }) => ready && !reports.get(id)?.problems.some((it) => rowOf(it).blocksTakeover),
    )
    .filter(({ id }) => !isExiting(reports.get(id)))
    .map(({ id }) => id);
  const owners = vipOwners(status, reports);
  const groups = status.groups.map((group) => groupTraffic(group, status, reports, able));
  const shown = owners
    ? groups.map((it) => ({
        ...it,
        carriers: owners,
        standbys: canFailOver(status, reports) ? able.filter((id) => !owners.includes(id)) : [],
      }))
    : groups;
  const forwarders = forwardingStandbys(status).filter((id) => !owners?.includes(id));
  const carriers = carriersOf(shown, forwarders, status);
  return { groups, shown, able, owners, carriers, isRouted: forwarders.length > 0 };
}

/** Null unless another failover manager moves VIPs. */
function vipOwners({ members }: BareStatus, reports: Reports): string[] | null {
  if ([...reports.values()].every(({ hasVips }) => hasVips === undefined)) return null;
  return members.filter((it) => reports.get(it.id)?.hasVips && !isSilent(it)).map(({ id }) => id);
}

/** The firewalls that forward packets although they are neither active nor MASTER. */
export function forwardingStandbys({ members, groups }: BareStatus): string[] {
  return members
    .filter((it) => it.traffic?.forwards && !isSilent(it))
    .filter(({ vrrp = {} }) =>
      Object.values(vrrp).every((it) => it !== 'MASTER' && it !== 'UNKNOWN'),
    )
    .filter(({ id }) => !groups.some(({ active }) => active === id))
    .map(({ id }) => id);
}

/** Where routes lead the traffic through standbys, the active node may have none. */
function carriersOf(
  groups: readonly GroupTraffic[],
  forwarders: readonly string[],
  { members }: BareStatus,
): string[] {
  const masters = [...new Set(groups.flatMap(({ carriers }) => carriers))];
  if (forwarders.length === 0) return masters;
  return members
    .filter(
      ({ id, traffic }) => [...masters, ...forwarders].includes(id) && traffic?.forwards !== false,
    )
    .map(({ id }) => id);
}

function groupTraffic(
  group: GroupStatus,
  status: BareStatus,
  reports: Reports,
  able: readonly string[],
): GroupTraffic {
  const { name, active, local } = group;
  const masters = status.members
    .filter((member) => {
      const { id, reachable, vrrp } = member;
      if (!reachable) return false;
      if (vrrp?.[name] === undefined) return id === active && status.quorum;
      return vrrp[name] === 'MASTER' && !isSilent(member);
    })
    .map(({ id }) => id);
  // Two firewalls are MASTER for a moment at every move. With a quorum, the log decides between them and fences the other.
  const isFenced =
    local?.vrrp?.splitVip || masters.some((id) => reports.get(id)?.fenced.includes(name));
  const isDecided = status.quorum && active !== null && masters.includes(active) && !isFenced;
  const carriers = isDecided ? [active] : masters;
  const standbys = canFailOver(status, reports) ? able.filter((id) => !carriers.includes(id)) : [];
  const lossyModes = reports.get(active ?? '')?.lossyModes ?? [];
  const isHandingOver = isExiting(reports.get(active ?? ''));
  return {
    name,
    active,
    carriers,
    standbys,
    hiddenMasters: hiddenMastersOf(group, status, reports),
    rivals: staleRivals(status, reports),
    isHandingOver,
    lossyModes,
  };
}

function staleRivals({ members }: BareStatus, reports: Reports): string[] {
  if (![...reports.values()].some((it) => it.hasStaleRival)) return [];
  return members.filter((it) => !it.witness && isLost(it)).map(({ id }) => id);
}

/** Whether VRRP moves the VIPs without a quorum, or one would be left without the active node. */
function canFailOver({ witness, vrrp, members }: BareStatus, reports: Reports): boolean {
  const movesByQuorum = witness
    ? [...reports.values()].some((it) => it.movesByQuorum)
    : !policyOf(vrrp?.mode ?? null).electsWithoutQuorum;
  if (!movesByQuorum) return true;
  const voters = members.filter(({ role }) => role !== 'learner');
  const staying = voters.filter(
    (it) => it.reachable && !isSilent(it) && !isExiting(reports.get(it.id)),
  );
  return 2 * (staying.length - 1) > voters.length;
}

/** Its exit shows only some time after it has missed its first flows. */
function isExiting(report: Report | undefined): boolean {
  return report?.plans?.includes('stop') === true || report?.notReady?.reason === 'storage';
}
