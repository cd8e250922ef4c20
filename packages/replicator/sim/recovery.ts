import { FlowRecord } from '@raftwall/flow-table';
import { isClosedTcp, isReplied } from '../src/replication/flows/tcp-tracking.ts';
import { originalKeyOf, replyKeyOf } from './conntrack-model.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';
import { groupNameOf } from './site-plan.ts';

const row = new FlowRecord();
/** TIME_WAIT, and the second that a copy gets more. */
const closedMsMax = 121_000;

/** Why the cluster has not recovered; null if it has one active node for each group, all nodes ready, and equal tables and kernels. */
export function unrecovered(site: Site): string | null {
  return unready(site) ?? flowDifference(site);
}

/** The same for the roles alone. */
export function unready(site: Site): string | null {
  const { machines, firewalls, segments } = site;
  const down = machines.find(({ daemon }) => daemon?.consensus?.status().quorum !== true);
  if (down !== undefined) return `${down.id} has no quorum`;
  for (const group of segments.keys()) {
    const problem = groupProblem(site, group);
    if (problem !== null) return `${groupNameOf(group)}: ${problem}`;
  }
  const isActive = ({ daemon }: Machine): boolean =>
    daemon!.member.groups[0]!.role.name === 'active';
  if (site.plan.mode === null && !firewalls.some(isActive)) return 'no node is active';
  for (const { id, daemon } of firewalls) {
    const { ready, notReadyReason } = daemon!.member.kernelSide(site.plan.mode);
    if (!ready) return `${id} is not ready: ${notReadyReason}`;
  }
  return null;
}

function flowDifference(site: Site): string | null {
  const { machines, firewalls } = site;
  for (const firewall of firewalls) {
    const difference = kernelDifference(firewall, site);
    if (difference !== null) return `${firewall.id}: ${difference}`;
  }
  const [first, ...others] = machines.map(({ daemon }) => daemon!.table.digest().records);
  if (others.some((digest) => digest !== first)) return 'the tables differ';
  return null;
}

/** An expired entry stays in a kernel until its next look-up, so the kernels only seem equal. null if there is none. */
export function expiredEntry({ firewalls, world }: Site): string | null {
  for (const { id, conntrack } of firewalls) {
    const entry = [...conntrack.entries].find(({ expiresAtMs }) => expiresAtMs <= world.nowMs);
    if (entry !== undefined) return `${id}: #${entry.flow.mark} has expired`;
  }
  return null;
}

function groupProblem(site: Site, group: number): string | null {
  const owners = site.owners(group);
  if (owners.length !== 1) return `${owners.length} firewalls have the VIP`;
  const { id, daemon } = owners[0]!;
  const { node, released, promoted } = daemon!.state.group(groupNameOf(group));
  if (node !== id || released || !promoted) return `${id} has the VIP and is not active`;
  const isStrict = site.plan.mode === 'strict';
  const eligible = isStrict ? owners : site.firewalls;
  const disqualified = eligible.find(({ instances }) => instances[group]!.trackValue === 0);
  return disqualified === undefined ? null : `the track file of ${disqualified.id} is 0`;
}

function kernelDifference({ conntrack, daemon }: Machine, { clients, world }: Site): string | null {
  const { table } = daemon!;
  let rows = 0;
  for (const { flow, replyKey, expiresAtMs } of conntrack.entries) {
    // Flood packets, which nobody replies to.
    if (flow.mark === 0) continue;
    const slot = table.find(flow);
    const connection = clients.all[flow.mark - 1];
    // Its mode leaves it out so far, or permanently if it has closed. Or it has closed before its commit and expires by itself.
    const isLeftOut =
      (connection?.endpoint.waitMs && (connection.dueAtMs > world.nowMs || isClosedTcp(flow))) ||
      (isClosedTcp(flow) && expiresAtMs - world.nowMs <= closedMsMax);
    if (slot < 0 && (isLeftOut || !isReplied(flow))) continue;
    if (slot < 0) return `the table lacks #${flow.mark}`;
    table.read(slot, row);
    const isSame =
      row.mark === flow.mark && (flow.tcpState === 0 || row.tcpState === flow.tcpState);
    if (!isSame || replyKeyOf(row) !== replyKey) return `#${flow.mark} differs from the table`;
    rows += 1;
  }
  if (rows === table.size) return null;
  const missing: number[] = [];
  table.forEachPage(0, Number.MAX_SAFE_INTEGER, (slot) => {
    table.read(slot, row);
    if (conntrack.find(originalKeyOf(row)) === undefined) missing.push(row.mark);
  });
  return `the kernel lacks #${missing.join(', #')}`;
}
