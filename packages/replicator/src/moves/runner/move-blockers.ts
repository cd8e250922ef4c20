import type { Clock } from '../../base/ports.ts';
import type { Blame } from '../judge/rule.ts';

/** The last move to this firewall has failed. */
export interface Bar {
  readonly message: string;
  /** `most`: it is not ready. `some`: it remains a standby, with a problem. `none`: only failbacks wait. */
  readonly blame: Blame;
}

/** The first bar lasts an hour, and each further one in a row twice as long. */
const barMs = { first: 3_600_000, max: 7 * 86_400_000 } as const;
/** Rules that a program changes all the time must not cost one failed move after the other. */
const retryMs = 600_000;
/** VRRP has carried out a failback by `max`. The other members have received a report within `notice`. */
const failbackMs = { max: 20_000, notice: 1_000 } as const;

/** What keeps automatic moves away from this firewall. The role machine reads it, and the machine of moves sets it. */
export class MoveBlockers {
  bar: Bar | null = null;
  /** The traffic groups that this firewall takes back although its own path fails, because the hand-over has made things worse. */
  readonly reclaimed = new Set<string>();
  /** Called when this MASTER begins to give a traffic group away for a failed path. */
  onHandOver: (group: string) => void = () => undefined;
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** By traffic group: the epoch that a failback may end. */
  readonly #failbacks = new Map<string, number>();
  #failbackUntilMs = 0;
  #barsInRow = 0;
  #barEndMs = 0;
  #hasChanged = false;
  #retryAtMs = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Why this firewall is not ready as a standby; null if no move has shown that. */
  get failure(): string | null {
    return this.bar?.blame === 'most' ? this.bar.message : null;
  }

  noteFailure(bar: Bar): void {
    this.bar = bar;
    this.#barEndMs = this.#clock.nowMs() + Math.min(barMs.first * 2 ** this.#barsInRow, barMs.max);
    this.#barsInRow += 1;
    this.#hasChanged = false;
  }

  /** The traffic has flowed here. */
  noteSuccess(): void {
    this.bar = null;
    this.#barsInRow = 0;
  }

  /** The rules of this firewall have changed, which may have repaired it. */
  noteChange(): void {
    this.#hasChanged = true;
  }

  /** Call it regularly. */
  check(): void {
    const nowMs = this.#clock.nowMs();
    const mayBeRepaired = this.#hasChanged && nowMs >= this.#retryAtMs;
    if (this.bar === null || !(mayBeRepaired || nowMs >= this.#barEndMs)) return;
    if (mayBeRepaired) this.#retryAtMs = nowMs + retryMs;
    this.bar = null;
  }

  allowsFailback(group: string, epoch: number): boolean {
    return this.#failbacks.get(group) === epoch;
  }

  /** A failback to this firewall is under way, or has only just ended. */
  get isFailingBack(): boolean {
    return this.#clock.nowMs() < this.#failbackUntilMs;
  }

  allowFailback(group: string, epoch: number): void {
    this.#failbacks.set(group, epoch);
    this.#failbackUntilMs = this.#clock.nowMs() + failbackMs.max;
  }

  endFailback(group: string): void {
    if (!this.#failbacks.delete(group) || this.#failbacks.size > 0) return;
    const noticedAtMs = this.#clock.nowMs() + failbackMs.notice;
    this.#failbackUntilMs = Math.min(this.#failbackUntilMs, noticedAtMs);
  }
}
