import type { Activity, Clock } from '../../ports.ts';
import type { Role } from '../../role/state.ts';
import type { Failover } from '../views/health.ts';

/** How this node became active in a traffic group. The times are monotonic. */
export interface Promotion {
  readonly group: string;
  readonly epoch: number;
  readonly masterAtMs: number;
  /** When its kernel had all flows. If it lost the group before that, when its activation was applied. */
  readonly activeAtMs: number;
  /** The planned move that came just before, if any. */
  readonly plan: 'transfer' | 'drain' | null;
  /** The takeover as it was judged at the time, if there was no quorum then. */
  readonly unlogged: Failover | null;
}

interface TimedGroup {
  readonly name: string;
  readonly activity: Activity;
  readonly role: Role;
}

/** VRRP has carried out a planned move by then, even with a long advertisement interval. */
const planMs = 20_000;
/** The health is checked within this time, so it misses no fast move. */
const noticeMs = 1_000;
const promotionsMax = 16;

/** Notes when this node became MASTER and active, and which planned move led to that. */
export class PromotionTimes {
  readonly #groups: readonly TimedGroup[];
  readonly #clock: Clock;
  /** By group: when it last became MASTER. */
  readonly #masterAtMs = new Map<string, number>();
  /** By group: the newest planned move, and the epoch that it is to end. */
  readonly #plans = new Map<string, { plan: Promotion['plan']; epoch: number; atMs: number }>();
  /** By group. */
  readonly #unlogged = new Map<string, Failover>();
  #begun: readonly Promotion[] = [];

  constructor(groups: readonly TimedGroup[], clock: Clock) {
    this.#groups = groups;
    this.#clock = clock;
  }

  start(): void {
    for (const { name, activity } of this.#groups) {
      let wasMaster = false;
      const check = (): void => {
        const isMaster = activity.state === 'MASTER';
        if (isMaster && !wasMaster) this.#masterAtMs.set(name, this.#clock.nowMs());
        if (!isMaster) this.#unlogged.delete(name);
        wasMaster = isMaster;
      };
      activity.onChange(check);
      check();
    }
  }

  /** Every planned move begins as a `drain` would. Only a transfer continues with a handover. */
  notePlan(group: string, epoch: number, plan: 'transfer' | 'drain'): void {
    this.#plans.set(group, { plan, epoch, atMs: this.#clock.nowMs() });
  }

  /** Whether a planned move has yet to end this epoch, or has only just begun. */
  isMoving(group: string, epoch: number): boolean {
    const planned = this.#plans.get(group);
    if (planned === undefined) return false;
    return this.#clock.nowMs() - planned.atMs < (planned.epoch === epoch ? planMs : noticeMs);
  }

  /** The log has accepted an activation that this run of the daemon proposed. */
  noteActivation(group: string, epoch: number): void {
    this.#begun = [...this.#begun, this.promotionOf(group, epoch)].slice(-promotionsMax);
    this.#unlogged.delete(group);
  }

  /** The takeovers of this MASTER whose activation waits for a quorum. */
  get unlogged(): readonly Failover[] {
    return [...this.#unlogged.values()];
  }

  noteUnlogged(failover: Failover): void {
    this.#unlogged.set(failover.group, failover);
  }

  /** As if the activation were applied now. */
  promotionOf(group: string, epoch: number): Promotion {
    const activeAtMs = this.#clock.nowMs();
    const planned = this.#plans.get(group);
    const isPlanned = planned?.epoch === epoch - 1 && activeAtMs - planned.atMs < planMs;
    const masterAtMs = this.#masterAtMs.get(group) ?? activeAtMs;
    return {
      group,
      epoch,
      masterAtMs,
      activeAtMs,
      plan: isPlanned ? planned.plan : null,
      unlogged: this.#unlogged.get(group) ?? null,
    };
  }

  /** Each promotion once, when it has ended. */
  takeEnded(): readonly Promotion[] {
    const ended: Promotion[] = [];
    this.#begun = this.#begun.filter((promotion) => {
      const role = this.#groups.find(({ name }) => name === promotion.group)?.role;
      const own =
        role !== undefined && 'epoch' in role && role.epoch === promotion.epoch ? role : null;
      if (own?.name === 'promoting') return true;
      ended.push({ ...promotion, activeAtMs: own?.sinceMs ?? promotion.activeAtMs });
      return false;
    });
    return ended;
  }
}
