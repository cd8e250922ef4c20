import type { ReplicatorCounters } from '../metrics.ts';
import type { Clock } from '../ports.ts';

export interface CaptureGapDependencies {
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
  /** Resolves with whether everything that was captured before the call is in the log. */
  readonly settle: () => Promise<boolean>;
  /** The gap has opened or closed. */
  readonly onChange: () => void;
}

/** Standbys announce within this time that they are ready again. */
const recentMs = 2_000;

/**
 * Whether the active node's kernel may have flows that capture has missed. That is so after an activation and after lost events, until a
 * resync that began later has brought the whole kernel into the log.
 */
export class CaptureGap {
  readonly #dependencies: CaptureGapDependencies;
  #isOpen = false;
  /** Changes whenever a resync that has already begun can no longer close the gap. */
  #generation = 0;
  #closedAtMs = Number.NEGATIVE_INFINITY;
  #lookupsDropped: number;

  constructor(dependencies: CaptureGapDependencies) {
    this.#dependencies = dependencies;
    this.#lookupsDropped = dependencies.counters.lookupsDropped;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Whether standbys may be not ready only because of a gap. */
  get isRecent(): boolean {
    return this.#isOpen || this.#dependencies.clock.nowMs() - this.#closedAtMs < recentMs;
  }

  open(): void {
    this.#generation += 1;
    this.#lookupsDropped = this.#dependencies.counters.lookupsDropped;
    if (this.#isOpen) return;
    this.#isOpen = true;
    this.#dependencies.onChange();
  }

  /** The node is no longer active. */
  reset(): void {
    this.#generation += 1;
    this.#isOpen = false;
  }

  /** On the active node, at a pace: a flow whose look-up was dropped is as lost as an event. */
  check(): void {
    if (this.#lookupsDropped !== this.#dependencies.counters.lookupsDropped) this.open();
  }

  /** A resync begins. @returns the function to call when it has reported the whole kernel */
  beginResync(): () => void {
    const generation = this.#generation;
    return () => void this.#close(generation);
  }

  async #close(generation: number): Promise<void> {
    const { settle, clock, onChange } = this.#dependencies;
    const isDue = (): boolean => this.#isOpen && generation === this.#generation;
    for (let isSettled = false; isDue() && !isSettled; ) isSettled = await settle();
    if (this.#isOpen) this.check();
    if (!isDue()) return;
    this.#isOpen = false;
    this.#closedAtMs = clock.nowMs();
    onChange();
  }
}
