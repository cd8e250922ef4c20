import { isWitness } from '../log/cluster-state.ts';
import { never } from './deadlines.ts';
import type { ModePolicy } from './modes/policy.ts';
import { activeOf, type Contact, type Peer, type Turn } from './state.ts';

/** Each firewall sends its beacon this often. */
export const beaconMs = 250;
/** Three beacons in a row are missing. */
const silentMs = 4 * beaconMs;
/** keepalived runs the liveness script once a second, so a firewall's priority is back this long after its track file is fresh. */
const scriptMs = 1_100;

/** By then the liveness script of a standby without a daemon has failed. */
export const noticedMs = 6_000;

export const noContact: Contact = {
  atMs: never,
  sinceMs: never,
  askedAtMs: Number.NEGATIVE_INFINITY,
  resumesAtMs: 0,
  epoch: 0,
  isLost: false,
  majorityAtMs: Number.NEGATIVE_INFINITY,
  hadMajority: true,
};

/**
 * Follows whether replication connects this node with the firewall that forwards the traffic.
 *
 * @param hasWritten the log has just accepted a new entry of the active node
 */
export function observeContact(turn: Turn, policy: ModePolicy, hasWritten: boolean): void {
  const { options, state, facts, time } = turn;
  if (!policy.electsWithoutQuorum) return;
  const { nowMs } = facts;
  const contact = { ...state.contact, atMs: Math.min(state.contact.atMs, nowMs) };
  state.contact = contact;
  const beforeMs = contact.atMs;
  const atMs = hasWritten && !awaitsSuccessor(turn) ? nowMs : evidenceAtMs(turn);
  if (atMs >= contact.atMs) {
    const wasLong = atMs - contact.atMs >= options.readiness.quorumLostMs;
    if (wasLong) contact.resumesAtMs = nowMs + scriptMs;
    else if (nowMs >= contact.resumesAtMs && atMs > contact.atMs) contact.epoch = turn.group.epoch;
    contact.atMs = atMs;
    contact.sinceMs = Math.min(contact.sinceMs, nowMs);
  }
  if (time.hasPassed(contact.atMs + silentMs)) contact.sinceMs = never;
  const graceMs =
    isFailingBack(turn) || hasLostToSilentMaster(turn) ? 3 * beaconMs : takeoverMsOf(turn);
  contact.isLost =
    time.hasPassed(contact.atMs + graceMs) || (contact.isLost && contact.atMs === beforeMs);
  if (!state.hasQuorum) return;
  if (othersAreMajority(turn)) contact.majorityAtMs = nowMs;
  contact.hadMajority = nowMs - contact.majorityAtMs < options.activity.holderLostMs;
  // The log may still connect two firewalls that do not reach each other.
  const isOverdue = time.hasPassed(Math.max(contact.atMs, contact.askedAtMs) + 2 * beaconMs);
  if (!isOverdue || activeOf(turn.group) === null || awaitsSuccessor(turn)) return;
  contact.askedAtMs = nowMs;
  turn.effects.push({ kind: 'ask-heartbeat' });
}

/**
 * By then VRRP has replaced a MASTER that has failed: it needs three adverts and a skew of up to one more. The limit is the time at which
 * a standby would preempt a MASTER whose daemon has died: its liveness script fails after 7 s, and then three adverts are too low.
 */
export function takeoverMsOf({ options, facts }: Pick<Turn, 'options' | 'facts'>): number {
  const { quorumLostMs } = options.readiness;
  const { advertIntervalMs } = facts.vrrp;
  const stickyMs = quorumLostMs + beaconMs;
  if (advertIntervalMs === null) return stickyMs;
  const takeoverMs = Math.min(4 * advertIntervalMs + 2 * beaconMs, 6_500 + 2 * advertIntervalMs);
  return Math.max(takeoverMs, facts.needsActiveNode ? stickyMs : silentMs + 2 * beaconMs);
}

export function isInContact({ state }: Turn): boolean {
  return state.contact.sinceMs !== never;
}

/** The contact has lasted for so long that the MASTER has its full priority again. */
export function hasLasted({ state, time }: Turn): boolean {
  return time.hasPassed(state.contact.sinceMs + scriptMs);
}

/** The MASTER is back from a long silence, with a new epoch. Its priority may still be low, and a ready standby would preempt it. */
export function isMasterReturning({ state: { contact }, group, time }: Turn): boolean {
  return group.epoch !== contact.epoch && !time.hasPassed(contact.resumesAtMs);
}

/** The node has lost a majority of the voters at once, so they may be going on without it. */
export function isIsolated({ state }: Turn): boolean {
  return state.contact.isLost && !state.hasQuorum && state.contact.hadMajority;
}

/** A standby's daemon may have died so recently that keepalived still ranks it as ready. It could win a planned move. */
export function hasStaleRival(peers: ReadonlyMap<string, Peer>, nowMs: number): boolean {
  return [...peers.values()].some(
    ({ atMs, isEligible, isMaster }) =>
      isEligible && !isMaster && nowMs - atMs >= 2 * beaconMs && nowMs - atMs < noticedMs,
  );
}

/** The same for a MASTER that has lost the VIPs since. @param leadMs by which its track file was dated ahead */
export function hasStaleMaster(
  peers: ReadonlyMap<string, Peer>,
  nowMs: number,
  leadMs: number,
): boolean {
  return [...peers.values()].some(
    ({ atMs, isEligible, isMaster }) =>
      isEligible && isMaster && nowMs - atMs >= 2 * beaconMs && nowMs - atMs < noticedMs + leadMs,
  );
}

/** With equal weights this firewall would preempt the other. */
export function outranksLastActive({ facts, group }: Turn): boolean {
  const [own, other] = [facts.vrrp.priority, facts.peers.get(group.node ?? '')?.priority];
  return own != null && other != null && own.ready > other.current;
}

/** It has just become ready, and VRRP is about to give it the VIPs of a MASTER that works. */
function isFailingBack(turn: Turn): boolean {
  const { readiness } = turn.state;
  if (readiness.name !== 'ready' || turn.facts.vrrp.mastering || !outranksLastActive(turn))
    return false;
  if (turn.state.trackValue === 0 && turn.state.delayedAtMs >= readiness.sinceMs) return false;
  const offeredSinceMs = Math.max(readiness.sinceMs, turn.state.delayedAtMs);
  return turn.facts.nowMs - offeredSinceMs < scriptMs + takeoverMsOf(turn);
}

/** Its last evidence is from its own time as MASTER. The firewall that has taken the VIPs is alive, and replicates nothing. */
function hasLostToSilentMaster({ options, facts, group }: Turn): boolean {
  return group.node === options.node && group.released && !facts.vrrp.mastering;
}

/** The VIPs have left, but the epoch is still its own, as in a drain. That proves nothing about the new MASTER's flows. */
function awaitsSuccessor({ options, state: { role }, group }: Turn): boolean {
  const hasLeft = role.name === 'demoting' ? role.isSettled : role.name === 'standby';
  return hasLeft && group.node === options.node;
}

/** The last time at which no flow could bypass this kernel and the log. */
function evidenceAtMs(turn: Turn): number {
  const { options, state, facts, group } = turn;
  if (!state.hasQuorum) return Number.NEGATIVE_INFINITY;
  const active = awaitsSuccessor(turn) ? null : activeOf(group);
  if (active === options.node || facts.vrrp.mastering || facts.needsActiveNode) return facts.nowMs;
  if (active !== null) return facts.peers.get(active)?.replicatedAtMs ?? Number.NEGATIVE_INFINITY;
  return group.epoch === 0 || hasNoMaster(turn) ? facts.nowMs : Number.NEGATIVE_INFINITY;
}

/** A silent firewall may have the VIPs, even if it is no longer a member. */
function hasNoMaster({ options, facts, group }: Turn): boolean {
  const ids = [
    ...facts.cluster.members.map(({ id }) => id),
    ...facts.peers.keys(),
    group.node ?? options.node,
  ];
  return ids.every((id) => {
    if (id === options.node || isWitness(facts.log.member(id))) return true;
    const peer = facts.peers.get(id);
    return peer !== undefined && !peer.isMaster && !isSilent(peer, facts.nowMs);
  });
}

function othersAreMajority({ options, facts }: Turn): boolean {
  const voters = facts.cluster.members.filter(({ role }) => role !== 'learner');
  const others = voters.filter(
    ({ id, reachable }) =>
      id !== options.node && reachable && !isSilent(facts.peers.get(id), facts.nowMs),
  );
  return 2 * others.length > voters.length;
}

/** A connection takes longer to time out than beacons do. */
function isSilent(peer: Peer | undefined, nowMs: number): boolean {
  return peer !== undefined && nowMs - peer.atMs >= silentMs;
}
