import type { Clock } from '../base/ports.ts';

/** Rules that a program changes all the time must not cost one failed move after the other. */
const retryMs = 600_000;
/** VRRP has carried out a failback by `max`. The other members have received a report within `notice`. */
const failbackMs = { max: 20_000, notice: 1_000 } as const;

/** What keeps automatic moves away from this firewall. The role machine reads it, and the supervisor of moves sets it. */
export class MoveBlockers {
  /** Why the last move to this firewall has failed. Until that is cleared, the firewall is not ready as a standby. */
  failure: string | null = null;
  /** Called when this MASTER begins to give a traffic group away for a failed path. */
  onHandOver: (group: string) => void = () => undefined;
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** By traffic group: the epoch that a failback may end. */
  readonly #failbacks = new Map<string, number>();
  /** By traffic group. */
  readonly #failbackUntilMs = new Map<string, number>();
  readonly #reclaimed = new Set<string>();
  #hasChanged = false;
  #retryAtMs = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  noteFailure(message: string): void {
    this.failure = message;
    this.#hasChanged = false;
  }

  /** The rules of this firewall have changed, which may have repaired it. */
  noteChange(): void {
    this.#hasChanged = true;
  }

  /** An operator wants to try again, or the traffic has flowed here. */
  clearFailure(): void {
    this.failure = null;
  }

  /** Call it regularly. */
  check(): void {
    const nowMs = this.#clock.nowMs();
    if (this.failure === null || !this.#hasChanged || nowMs < this.#retryAtMs) return;
    this.#retryAtMs = nowMs + retryMs;
    this.failure = null;
  }

  /** Whether this firewall takes the group back although its own path fails, because the hand-over has made things worse. */
  isReclaiming(group: string): boolean {
    return this.#reclaimed.has(group);
  }

  setReclaiming(group: string, isReclaiming: boolean): void {
    if (isReclaiming) this.#reclaimed.add(group);
    else this.#reclaimed.delete(group);
  }

  allowsFailback(group: string, epoch: number): boolean {
    return this.#failbacks.get(group) === epoch;
  }

  /** A failback to this firewall is under way, or has only just ended. */
  get isFailingBack(): boolean {
    const nowMs = this.#clock.nowMs();
    return [...this.#failbackUntilMs.values()].some((untilMs) => nowMs < untilMs);
  }

  /** @param epoch null to take it back */
  allowFailback(group: string, epoch: number | null): void {
    const nowMs = this.#clock.nowMs();
    if (epoch !== null) {
      this.#failbacks.set(group, epoch);
      this.#failbackUntilMs.set(group, nowMs + failbackMs.max);
    } else if (this.#failbacks.delete(group)) {
      const untilMs = Math.min(this.#failbackUntilMs.get(group)!, nowMs + failbackMs.notice);
      this.#failbackUntilMs.set(group, untilMs);
    }
  }
}
