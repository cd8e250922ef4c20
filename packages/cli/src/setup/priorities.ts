// The arithmetic of VRRP priorities. The track file adds one weight, which the `priority` line gives up, and a failed liveness script
// subtracts one. So a ready firewall advertises what it did without raftwall, unless that is too far from the other firewalls.
import type { FirewallRank } from '@raftwall/daemon/setup';

/** keepalived caps the sum of priority and weights at this, and at 1. */
export const PRIORITY_MAX = 254;
/** The largest weight of a script. */
export const WEIGHT_MAX = 253;
/** A firewall that cannot keep its priority leaves this many free for later ones. */
const sparePriorities = 2;

export type Rank = Omit<FirewallRank, 'id'>;

/** This firewall in one traffic group, before the change. */
export interface Standing extends Omit<Rank, 'ready'> {
  /** The part of its priority that passing checks add. */
  readonly bonus: number;
  /** In the mode lead, the leader needs a step above a ready firewall. */
  readonly isLead: boolean;
}

/** The priority of a ready firewall whose checks pass, and the weight of both the track file and the liveness script. */
export interface Placement {
  readonly ready: number;
  readonly weight: number;
}

export function hasWeights({ checkWeights, fileWeights }: Standing): boolean {
  return checkWeights.length + fileWeights.length > 0;
}

export function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/**
 * The weight for a cluster whose other priorities are unknown. Half the priority lets the most firewalls keep theirs. A smaller weight
 * lets the checks work below both weights too, but it has to cover every difference that they can bridge.
 */
export function weightFor(own: Standing, ready: number): number {
  const widest = Math.floor((ready - own.bonus) / 2) + 1;
  const bridged = own.fileWeights.length > 0 ? widest : own.checkWeights.reduce((a, b) => a + b, 0);
  const wanted = Math.max(bridged + 2, Math.floor((ready - bridged - 2) / 2));
  return Math.max(2, ready - PRIORITY_MAX + 1, Math.min(widest, wanted));
}

/** Whether the placement can be written, and each weight outweighs the differences to `peers`, within keepalived's caps. */
export function fits(own: Standing, { ready, weight }: Placement, peers: readonly Rank[]): boolean {
  const line = ready - own.bonus - weight;
  if (line !== capped(line) || weight > WEIGHT_MAX) return false;
  return byInstance([{ ...own, ready }, ...peers]).every((ranks) => {
    const readies = ranks.map((it) => it.ready);
    const [low, high] = [Math.min(...readies), Math.max(...readies)];
    const isAbove = (level: number): boolean =>
      capped(low + level * weight) > capped(high + (level - 1) * weight);
    return isAbove(0) && isAbove(-1) && (!own.isLead || readies[0]! < PRIORITY_MAX);
  });
}

/** Each instance of a sync group has its own election. @returns The ranks in each of the first firewall's. */
function byInstance(ranks: readonly Rank[]): readonly (readonly Rank[])[] {
  const own = ranks[0]!.distances ?? [0];
  return own.map((usual, i) =>
    ranks.map((it) => {
      const distance = it.distances?.[i] ?? usual;
      return { ...it, before: it.before + distance, ready: it.ready + distance };
    }),
  );
}

/** Whether, for all results of the checks on both firewalls, one takes the VIPs from the other exactly when it did before. */
function keepsOrder(own: Rank, peer: Rank): boolean {
  const theirs = outcomesOf(peer);
  return outcomesOf(own).every((a) =>
    theirs.every((b) => {
      const preempts = (a.before > b.before ? own : peer).preempts;
      return Math.sign(a.after - b.after) === (preempts ? Math.sign(a.before - b.before) : 0);
    }),
  );
}

/**
 * The first of `wanted`, or else a priority near the last, that fits beside `anchors` and keeps the order with all `peers`.
 * @returns Null if there is none.
 */
export function placeAmong(
  own: Standing,
  weight: number,
  wanted: readonly number[],
  peers: readonly Rank[],
  anchors: readonly Rank[] = peers,
): Placement | null {
  const isValid = (ready: number): boolean =>
    fits(own, { ready, weight }, anchors) &&
    byInstance([{ ...own, ready }, ...peers]).every(([first, ...others]) =>
      others.every((it) => keepsOrder(first!, it)),
    );
  const exact = wanted.find(isValid);
  if (exact !== undefined) return { ready: exact, weight };
  const distance = (ready: number): number => Math.abs(ready - wanted.at(-1)!);
  const valid = range(1, PRIORITY_MAX).filter(isValid);
  valid.sort((a, b) => distance(a) - distance(b));
  const ready = valid[Math.min(sparePriorities, Math.floor(valid.length / 2))];
  return ready === undefined ? null : { ready, weight };
}

/** The advertised priority for each result of the checks. */
function outcomesOf(rank: Rank): readonly { readonly before: number; readonly after: number }[] {
  const reach = PRIORITY_MAX + Math.max(rank.before, rank.ready);
  // A track file can hold any number.
  const step = rank.fileWeights.reduce(greatestCommonDivisor, 0);
  let changes = step === 0 ? [0] : range(-reach, reach).filter((it) => it % step === 0);
  for (const weight of rank.checkWeights) {
    changes = [...new Set(changes.flatMap((it) => [it, it - weight]))];
  }
  return changes.map((change) => ({
    before: rank.isOwner ? rank.before : capped(rank.before + change),
    after: capped(rank.ready + change),
  }));
}

function capped(priority: number): number {
  return Math.max(1, Math.min(PRIORITY_MAX, priority));
}

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}
