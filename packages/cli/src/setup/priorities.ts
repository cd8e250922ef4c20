import type { PriorityBand } from '@raftwall/daemon/setup';

/** keepalived caps the sum of priority and weights at this. */
const priorityMax = 254;
const weightUsual = 20;
const weightMax = 60;
/** A ready node with this priority stays below any MASTER that has 45 or more. */
const priorityLow = 5;

/** The band of the files that `raftwall keepalived-config` generates. */
export const USUAL_BAND: PriorityBand = { priority: 100, weight: weightUsual };

/** One traffic group on the first firewall, before the setup. */
export interface FirstFirewall {
  readonly priority: number;
  /** keepalived runs, and the VIPs are on another firewall. */
  readonly isBackup: boolean;
  /** `nopreempt` or `preempt_delay`: the MASTER's priority may be lower than this one. */
  readonly isHeldBack: boolean;
}

/**
 * A ready node has its priority plus two weights. On a MASTER that only rises, so it stays MASTER among firewalls that have not joined.
 * A BACKUP is ready without any of the MASTER's flows, because it is the only member. So its sum must not rise.
 */
export function bandOf({ priority, isBackup, isHeldBack }: FirstFirewall): PriorityBand {
  if (!isBackup) {
    // In the mode lead, the leader needs a step above a ready node.
    const top = priority < priorityMax ? priorityMax - 1 : priorityMax;
    const kept = Math.min(priority, top - 2 * weightUsual);
    // A wide band lets more firewalls keep their priorities.
    return { priority: kept, weight: Math.min(weightMax, Math.floor((top - kept) / 2)) };
  }
  const ready = Math.min(priority, isHeldBack ? priorityLow + 2 * weightUsual : priorityMax);
  const weight = Math.max(1, Math.min(weightUsual, Math.floor((ready - 1) / 2)));
  return { priority: Math.max(1, ready - 2 * weight), weight };
}

/** The MASTER gets the top of the band, so no member outranks it. Inside the band, readiness outweighs any difference. */
export function priorityIn(band: PriorityBand, priority: number, isMaster: boolean): number {
  if (isMaster) return band.priority;
  return Math.max(band.priority - band.weight + 1, Math.min(band.priority, priority));
}
