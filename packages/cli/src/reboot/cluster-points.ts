import { type HealthProblem, listText, type NodeStatus } from '@raftwall/admin-api/client';
import { rowOf } from '@raftwall/daemon/host-checks';
import { type Point, point } from './report.ts';
import { successorsOf } from './traffic-points.ts';

/** The place of the traffic is not decided. */
const unsettledCodes = ['split-brain', 'vips-misplaced', 'failover-hook-pending'];
/** The firewall lacks its rules, or does not forward. */
const brokenReasons = ['no-rules', 'no-tracking', 'no-nat', 'no-forwarding'];
/** This firewall may be the only one on which some sessions work. */
const differenceCodes = ['rules-differ', 'sets-differ', 'vips-differ', 'interfaces-differ'];
/** A service would start with a file that it has not run with. */
const fileCodes = ['config-changed', 'keepalived-misconfigured'];
/** The firewall would not boot with the cluster's rules. */
const bootCodes = ['rules-not-loaded', 'boot-rules-differ'];

/** The problems that matter for a reboot of this member. */
export function problemPoints(status: NodeStatus): Point[] {
  const { problems } = status.health;
  const points = problems.flatMap((problem) => {
    const result = weightOf(problem, status);
    return result === null ? [] : point(result, `${problem.message} [${problem.code}]`);
  });
  const hasDifference = problems.some(({ code }) => differenceCodes.includes(code));
  return hasDifference ? [...points, ...differenceAdvice(status)] : points;
}

/** raftwall cannot tell which side of a difference is right. */
function differenceAdvice(status: NodeStatus): Point[] {
  const successors = listText(successorsOf(status));
  if (status.witness || successors === '') return [];
  const text = `The firewalls differ, and the traffic now passes ${successors}. Check that your sessions work there.`;
  return [point('check', text)];
}

function weightOf(problem: HealthProblem, status: NodeStatus): Point['result'] | null {
  const { code, member, reason = '' } = problem;
  if (unsettledCodes.includes(code)) return 'stop';
  if (member === status.node && bootCodes.includes(code)) return 'stop';
  if (member === status.node && fileCodes.includes(code)) return 'check';
  if (status.witness) return null;
  const isBroken =
    code === 'path-failed' || rowOf(problem).blocksTakeover || brokenReasons.includes(reason);
  if (isBroken && successorsOf(status).includes(member ?? '')) return 'stop';
  return differenceCodes.includes(code) ? 'check' : null;
}

/** What the cluster lacks while this member is down. */
export function absencePoints(status: NodeStatus): Point[] {
  return [...quorumPoints(status), ...standbyPoints(status), ...steeringPoints(status)];
}

function quorumPoints({ node, members, vrrp, witness }: NodeStatus): Point[] {
  const voters = members.filter(({ role }) => role !== 'learner');
  const staying = voters.filter(({ id, reachable }) => reachable && id !== node);
  if (2 * staying.length > voters.length) return [];
  const text = `Without ${node}, the cluster has no quorum.`;
  const strict = 'In the VRRP mode strict, all firewalls then give up the VIPs.';
  if (vrrp?.mode === 'strict') return [point('stop', `${text} ${strict}`)];
  // Every reboot in a pair does that.
  if (voters.length <= 2 && vrrp !== null) return [];
  // A witness does not know the VRRP mode.
  const effect = `No flow is then replicated.${witness ? ` ${strict}` : ''}`;
  const absent = voters
    .filter(({ id, reachable }) => !reachable && id !== node)
    .map(({ id }) => id);
  const advice = `Check whether ${listText(absent, 'or') || 'another member'} can return first.`;
  return [point('check', `${text} ${effect} ${advice}`)];
}

function standbyPoints({ node, members, witness }: NodeStatus): Point[] {
  const others = members.filter((it) => it.id !== node && it.reachable && !it.witness);
  if (witness || others.length !== 1) return [];
  return [point('note', `No other firewall can take over until ${node} is back.`)];
}

/** The packets that a firewall steers to another one do not count as forwarded. */
function steeringPoints({ node, steering, routing, vrrp }: NodeStatus): Point[] {
  if (!steering || routing || vrrp) return [];
  const text = `raftwall does not control the routes to ${node}. Check that the routers no longer send it packets.`;
  return [point('check', text)];
}
