import type { Clock } from './ports.ts';

/** An invariant that breaks for every flow must not fill the log, or cause one resync after the other. */
const reportIntervalMs = 60_000;

/** An unhandled rejection fails every test and every run of the simulator, and the code under test cannot catch it. */
function failLoudly(error: Error): void {
  void Promise.reject(error);
}

let handler: (error: Error) => void = failLoudly;
let isWanted = (): boolean => true;

/**
 * Reports a defect of raftwall if the condition is false. The caller goes on, because a daemon that exits protects no session.
 * Where going on would read freed memory, the code uses `assert` instead.
 *
 * @param rule what should always hold
 */
export function invariant(condition: boolean, rule: string): void {
  if (!condition && isWanted()) handler(new Error(`broken invariant: ${rule}`));
}

/** Reports in this thread an invariant that has broken in another one. */
export function reportBrokenInvariant(error: Error): void {
  if (isWanted()) handler(error);
}

/**
 * Has the broken invariants of this thread reported to `report`, at most once a minute. raftwalld logs them and starts a resync.
 *
 * @returns a function that restores the default
 */
export function onBrokenInvariant(
  clock: Pick<Clock, 'nowMs'>,
  report: (error: Error) => void,
): () => void {
  let reportedAtMs = Number.NEGATIVE_INFINITY;
  isWanted = () => clock.nowMs() - reportedAtMs >= reportIntervalMs;
  handler = (error) => {
    reportedAtMs = clock.nowMs();
    report(error);
  };
  return () => {
    isWanted = () => true;
    handler = failLoudly;
  };
}
