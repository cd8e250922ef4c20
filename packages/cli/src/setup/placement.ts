// Where `init` and `join` put this firewall among the priorities of the cluster.
import { fastFailover, type PriorityBand } from '@raftwall/daemon/setup';
import {
  fits,
  hasWeights,
  type Placement,
  PRIORITY_MAX,
  placeAmong,
  type Rank,
  type Standing,
  weightFor,
} from './priorities.ts';
import type { UnitReading } from './unit-reading.ts';

/** A placement, and the band that this firewall stores for later joins. */
export interface Decision extends Placement {
  readonly band: PriorityBand;
}

/** @param band As stored for the traffic group. @throws {KeepalivedConfError} If no priority keeps the meaning of the file. */
export type Placer = (reading: UnitReading, band: PriorityBand | undefined, id: string) => Decision;

/** The band of the files that `raftwall keepalived-config` generates. */
export const USUAL_BAND: PriorityBand = { priority: 100, weight: 20 };
export const FAST_BAND: PriorityBand = {
  priority: fastFailover.priorities[0]!,
  weight: fastFailover.weight,
};

/** Below the usual priorities, and enough for two weights of 21. */
const priorityLow = 45;
/** Below this, too few priorities are left for other firewalls. */
const priorityTiny = 10;

export const placeFirst: Placer = (reading, _band, id) => {
  const own = reading.standing;
  const ready = firstReady(reading);
  const kept = [reading.weight, weightFor(own, ready)].map((weight) => ({ ready, weight }));
  const placement = [...raised(reading, ready), ...kept].find((it) => fits(own, it, []));
  if (placement !== undefined) return decided(reading, placement, undefined, id);
  throw reading.refusal(
    ready >= PRIORITY_MAX
      ? `reaches ${ready} with its checks, and keepalived caps it at ${PRIORITY_MAX}, so readiness would have no effect. Lower the priorities or the weights on all firewalls`
      : 'leaves no lower priorities for a firewall that is not ready. Raise the priorities of all firewalls by the same number',
  );
};

/** A MASTER whose daemon is dead then still has its old priority, so no firewall that has yet to join takes the VIPs. Weighted checks forbid it. */
function raised({ standing, isMaster, weight: present }: UnitReading, ready: number): Placement[] {
  if (!isMaster || present > 0 || hasWeights(standing) || !standing.preempts) return [];
  const capacity = PRIORITY_MAX - 1 - ready;
  const weight = Math.min(weightFor(standing, ready), capacity);
  return capacity < USUAL_BAND.weight ? [] : [{ ready: ready + weight, weight }];
}

function firstReady({ standing, isBackup, weight }: UnitReading): number {
  const ready = keptReady(standing);
  if (weight > 0 || hasWeights(standing)) return ready;
  // The only member is ready without the flows of the MASTER, whose priority may be the lower one.
  if (isBackup) return standing.preempts ? ready : Math.min(ready, priorityLow);
  return ready < priorityTiny ? priorityLow : ready;
}

/** The priority that changes least. */
export function keptReady(own: Standing): number {
  return hasWeights(own) ? own.before : Math.min(own.before, PRIORITY_MAX - Number(own.isLead));
}

export const placeJoiner: Placer = (reading, band = USUAL_BAND, id) => {
  if (band.ranks === undefined) return { ...placeInBand(reading, band), band };
  const own = reading.standing;
  const ranks = band.ranks.filter((it) => it.id !== id);
  // A copy of a member's file has the priority of today.
  const peers = reading.weight > 0 ? ranks.map(asItIs) : ranks;
  const shift = peers[0] === undefined ? 0 : peers[0].ready - peers[0].before;
  const placement = placeAmong(own, band.weight, [keptReady(own), own.before + shift], peers);
  if (placement !== null) return decided(reading, placement, band, id);
  const others = ranks.map((it) => `${it.id} ${it.before}${it.preempts ? '' : ' with nopreempt'}`);
  throw reading.refusal(
    `cannot be brought within the cluster's weight ${band.weight} without changing which firewall gets the VIPs. With passing checks this firewall has ${own.before}, ${others.join(', ')}. Choose a priority that is closer to theirs`,
  );
};

function asItIs(rank: Rank): Rank {
  return { ...rank, before: rank.ready, isOwner: false, preempts: true };
}

/** For a band without ranks, whose members have both weights on top of their `priority` lines. */
export function placeInBand(reading: UnitReading, { priority, weight }: PriorityBand): Placement {
  const { standing: own, isMaster } = reading;
  const line = own.before - own.bonus - 2 * reading.weight;
  const within = Math.max(priority - weight + 1, Math.min(priority, line));
  const kept = !hasWeights(own) && (isMaster || !own.preempts) ? priority : within;
  const ready = kept + own.bonus + 2 * weight;
  const isExact = kept === line && priority + own.bonus + 2 * weight <= PRIORITY_MAX;
  if (isExact || !hasWeights(own)) return { ready, weight };
  throw reading.refusal(
    `and its checks do not fit the cluster's priority ${priority} and weight ${weight}. Run raftwall keepalived-update on each member first, or choose a priority that is closer`,
  );
}

/** Adds this firewall's rank to the band. */
export function decided(
  { standing, plain, scriptWeight }: UnitReading,
  { ready, weight }: Placement,
  band: PriorityBand | undefined,
  id: string,
): Decision {
  const { bonus, isLead, ...rank } = standing;
  const own = { ...rank, id, ready, before: scriptWeight > 0 ? plain : rank.before };
  const ranks = [...(band?.ranks ?? []).filter((it) => it.id !== id), own];
  const priority = Math.max(1, ranks[0]!.ready - bonus - 2 * weight);
  return { ready, weight, band: { priority, weight, ranks } };
}
