import type { Clock } from '../ports.ts';

/** Rules that a program changes all the time must not cost one failed move after the other. */
const retryMs = 600_000;

/** What keeps automatic moves away from this firewall. The role machine reads it, and the guard of moves sets it. */
export class MoveBars {
  /** Why the last move to this firewall has failed. Until that is cleared, the firewall is not ready as a standby. */
  failure: string | null = null;
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** By traffic group: the epoch that a failback may end. */
  readonly #failbacks = new Map<string, number>();
  /** The failure that an operator has set aside for the next move. */
  #forgiven: string | null = null;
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

  /** An operator wants to try again. */
  forgive(): void {
    this.#forgiven = this.failure ?? this.#forgiven;
    this.failure = null;
  }

  /** @param isSettled its origin judges the move, or the traffic has flowed. A forced move alone repairs nothing. */
  noteArrival(isSettled: boolean): void {
    if (!isSettled && this.#forgiven !== null) this.noteFailure(this.#forgiven);
    this.#forgiven = null;
  }

  /** Call it regularly. */
  check(): void {
    const nowMs = this.#clock.nowMs();
    if (this.failure === null || !this.#hasChanged || nowMs < this.#retryAtMs) return;
    this.#retryAtMs = nowMs + retryMs;
    this.failure = null;
  }

  allowsFailback(group: string, epoch: number): boolean {
    return this.#failbacks.get(group) === epoch;
  }

  /** @param epoch null to take it back */
  allowFailback(group: string, epoch: number | null): void {
    if (epoch === null) this.#failbacks.delete(group);
    else this.#failbacks.set(group, epoch);
  }
}
