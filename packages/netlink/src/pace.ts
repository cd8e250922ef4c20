/** How long a receiver sleeps behind the events that it has taken: waking up costs more than an event does. */
export interface Pace {
  /** Shortest sleep in milliseconds; 0 to 100. */
  readonly paceMsMin: number;
  /** Longest sleep in milliseconds; 0 to 100. */
  readonly paceMsMax: number;
  /** In between it sleeps for as long as so many events take to come: what waits can be lost, and is no more at a higher rate. */
  readonly paceEvents: number;
  /** An `inline` reader's shortest sleep rises to this as its thread gets busy: larger batches then leave the CPU to the packets. */
  readonly paceMsBusy?: number;
}

/** The events that may wait for 100 ms. `urgentEventFilter` defines the routine ones. */
export type RelaxedEvents = 'none' | 'routine' | 'all';

/** Milliseconds to sleep when `count` events, at least one, came in the last `elapsedMs`. */
export function pauseMs(pace: Pace, count: number, elapsedMs: number): number {
  const gatheringMs = (pace.paceEvents * elapsedMs) / count;
  return Math.max(pace.paceMsMin, Math.min(pace.paceMsMax, gatheringMs));
}
