import type { Activity, Clock } from '../../base/ports.ts';
import type { Takeover } from '../../cluster/log/activation-log.ts';
import type { Role } from '../../cluster/role/state.ts';
import { viewTakeover } from '../../health/failover-history.ts';
import type { Failover } from '../../views/health.ts';

/** How this node became active in a traffic group. The times are monotonic. */
export interface Promotion {
  readonly group: string;
  readonly epoch: number;
  readonly masterAtMs: number;
  /** From the last beacon of another MASTER until then; null if there was none shortly before. */
  readonly gapMs: number | null;
  /** When its kernel had all flows. If it lost the group before that, when its activation was applied. */
  readonly activeAtMs: number;
  /** The planned move that came just before, if any. */
  readonly plan: 'transfer' | 'drain' | null;
  /** The takeover as it was judged at the time, if there was no quorum then. */
  readonly unlogged: Takeover | null;
}

type Unlogged = Pick<Failover, 'group' | 'epoch' | 'to'> & { readonly takeover: Takeover };

interface TimedGroup {
  readonly name: string;
  readonly activity: Activity;
  readonly role: Role;
  readonly beacons: { readonly otherMasterAtMs: number };
}

/** VRRP has carried out a planned move by then, even with a long advertisement interval. */
const planMs = 20_000;
/** The health is checked within this time, so it misses no fast move. */
const noticeMs = 1_000;
/** VRRP replaces a MASTER within four adverts, and in the mode `strict` after an election. */
const electionMs = 3_000;
const promotionsMax = 16;

/** Notes when this node became MASTER and active, and which planned move led to that. */
export class PromotionTimes {
  /** By the index of their activation: the records that the log lacks so far. */
  readonly uncommitted: Map<number, Takeover> = new Map();
  readonly #groups: readonly TimedGroup[];
  readonly #clock: Clock;
  /** By group: when it last became MASTER. */
  readonly #masters = new Map<string, Pick<Promotion, 'masterAtMs' | 'gapMs'>>();
  /** By group: the newest planned move, and the epoch that it is to end. */
  readonly #plans = new Map<string, { plan: Promotion['plan']; epoch: number; atMs: number }>();
  /** By group. */
  readonly #unlogged = new Map<string, Unlogged>();
  #begun: readonly Promotion[] = [];

  constructor(groups: readonly TimedGroup[], clock: Clock) {
    this.#groups = groups;
    this.#clock = clock;
  }

  start(): void {
    for (const group of this.#groups) {
      const { name, activity } = group;
      let wasMaster = false;
      const check = (): void => {
        const isMaster = activity.state === 'MASTER';
        if (isMaster && !wasMaster) this.#noteMaster(group);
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
    return [...this.#unlogged.values()].map(({ takeover, ...move }) => ({
      index: 0,
      ...move,
      ...viewTakeover(takeover.from, takeover),
    }));
  }

  noteUnlogged(failover: Unlogged): void {
    this.#unlogged.set(failover.group, failover);
  }

  /** As if the activation were applied now. */
  promotionOf(group: string, epoch: number): Promotion {
    const activeAtMs = this.#clock.nowMs();
    const planned = this.#plans.get(group);
    const isPlanned = planned?.epoch === epoch - 1 && activeAtMs - planned.atMs < planMs;
    const { masterAtMs = activeAtMs, gapMs = null } = this.#masters.get(group) ?? {};
    return {
      group,
      epoch,
      masterAtMs,
      gapMs,
      activeAtMs,
      plan: isPlanned ? planned.plan : null,
      unlogged: this.#unlogged.get(group)?.takeover ?? null,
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

  #noteMaster({ name, activity, beacons }: TimedGroup): void {
    const masterAtMs = this.#clock.nowMs();
    const gapMs = masterAtMs - beacons.otherMasterAtMs;
    // After a longer silence, the member link or the daemon has failed before the traffic did.
    const isRecent = gapMs < 4 * (activity.advertIntervalMs ?? 1_000) + electionMs;
    this.#masters.set(name, { masterAtMs, gapMs: isRecent ? gapMs : null });
  }
}
