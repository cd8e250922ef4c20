import { listText, type NodeStatus } from '@raftwall/admin-api/client';
import { type Point, point } from './report.ts';

/** The other firewalls that carry traffic. */
export function successorsOf({ node, health, groups, members }: NodeStatus): string[] {
  const named = health.carriers.filter((id) => id !== node);
  // In a routed cluster, a firewall counts as a carrier only after it has forwarded packets.
  const ids = named.length > 0 ? named : groups.map(({ active }) => active);
  return members
    .filter(({ id, reachable }) => reachable && id !== node && ids.includes(id))
    .map(({ id }) => id);
}

/** Whether the traffic has left this firewall, and has arrived on another one. */
export function trafficPoints(status: NodeStatus): Point[] {
  const { node, witness, quorum, groups } = status;
  if (witness) return [point('ok', `${node} is a witness, and carries no traffic.`)];
  if (!quorum) {
    const text = `${node} has no quorum, so it is not known whether another firewall carries the traffic.`;
    return [point('stop', `${text} Run \`raftwall status\`.`)];
  }
  const obstacles = groups.flatMap((group) => groupObstacles(group, status));
  if (obstacles.length > 0) return obstacles;
  const successors = successorsOf(status);
  const verb = successors.length > 1 ? 'carry' : 'carries';
  return [point('ok', `${listText(successors)} ${verb} the traffic.`), ...remainingTraffic(status)];
}

function groupObstacles(
  { name, active, local }: NodeStatus['groups'][number],
  { node, groups, members }: NodeStatus,
): Point[] {
  const traffic = groups.length > 1 ? `the traffic of group ${name}` : 'the traffic';
  if (active === node || local?.vrrp?.state === 'MASTER') {
    return [point('stop', `${node} still carries ${traffic}. Run \`raftwall status\`.`)];
  }
  const carrier = members.find(({ id }) => id === active);
  if (carrier?.reachable && (carrier.vrrp[name] ?? 'MASTER') === 'MASTER') return [];
  return [
    point('stop', `No other firewall is known to carry ${traffic}. Run \`raftwall status\`.`),
  ];
}

function remainingTraffic({ node, members, vrrp }: NodeStatus): Point[] {
  const traffic = members.find(({ id }) => id === node)?.traffic;
  if (!traffic?.forwards || traffic.packetsPerSecond === 0) return [];
  const text = `${node} still forwards packets (${traffic.packetsPerSecond} a second).`;
  // The VIPs have moved, so these may be the packets of its own containers or tunnels.
  return vrrp === null
    ? [point('stop', `${text} Move the routes to another firewall.`)]
    : [point('check', `${text} Check for hosts that use its own address as their gateway.`)];
}
