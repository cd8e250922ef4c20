import type { Compared } from './findings.ts';

/** A failed port or route of a MASTER. The times are ages, so that another firewall can use them. */
export interface PathFault {
  readonly message: string;
  readonly seenAgoMs: number;
  /** Since the last sign that it worked; null if there was none shortly before. */
  readonly workedAgoMs: number | null;
}

/** The checks find a failure within this time. An older sign does not show when it began. */
const detectionMs = 15_000;
/** VRRP may leave a dead port so long before the checks find it. */
const lateMs = 4_000;
/** The next MASTER has recorded the cause by then. */
const keptMs = 10_000;

/** Remembers what has failed on a MASTER, because its checks start again when it becomes a standby. */
export class MasterFault {
  #last: { message: string; seenAtMs: number; workedAtMs: number | null } | null = null;
  #isFailing = false;
  #wasMaster = false;

  /** @param vrrpSinceMs when this firewall last became or ceased to be MASTER */
  observe(
    failure: Compared | undefined,
    isMaster: boolean,
    vrrpSinceMs: number,
    nowMs: number,
  ): void {
    this.#wasMaster ||= isMaster;
    const hasJustLeft = this.#wasMaster && nowMs - vrrpSinceMs < lateMs;
    const before = this.#isFailing ? this.#last : null;
    this.#isFailing = false;
    if (!failure || !(isMaster || (hasJustLeft && failure.subject === 'interface'))) return;
    const { message, workedAtMs = Number.NEGATIVE_INFINITY } = failure;
    const firstSignMs = nowMs - workedAtMs < detectionMs ? workedAtMs : null;
    this.#last = { message, seenAtMs: nowMs, workedAtMs: before ? before.workedAtMs : firstSignMs };
    this.#isFailing = true;
  }

  current(nowMs: number): PathFault | null {
    if (this.#last === null || nowMs - this.#last.seenAtMs >= keptMs) return null;
    const { message, seenAtMs, workedAtMs } = this.#last;
    return {
      message,
      seenAgoMs: Math.round(nowMs - seenAtMs),
      workedAgoMs: workedAtMs === null ? null : Math.round(nowMs - workedAtMs),
    };
  }
}
