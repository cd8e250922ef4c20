import { setTimeout as sleep } from 'node:timers/promises';
import { LatencyHistogram, type LatencySummary } from './latency.ts';

/** A load that comes at its own pace, whatever the answers do. */
export interface Paced {
  readonly operationsPerSecond: number;
  /** Operations that have come in this time leave as one request. */
  readonly windowMs: number;
  readonly warmUpMs: number;
  readonly measuredMs: number;
}

/**
 * Runs `request` once a window. Latency counts from the moment at which the window should have ended: a generator that is held up
 * does not hide the delay. It sleeps in between, as a daemon does: turning the loop until then would take a core from the members.
 */
export async function runPaced(
  load: Paced,
  request: (operations: number) => Promise<void>,
): Promise<LatencySummary> {
  const latency = new LatencyHistogram();
  const startMs = performance.now();
  const endMs = startMs + load.warmUpMs + load.measuredMs;
  const operations = Math.round((load.operationsPerSecond * load.windowMs) / 1000);
  const answers: Promise<void>[] = [];
  for (let dueMs = startMs + load.windowMs; dueMs < endMs; dueMs += load.windowMs) {
    // Timers count whole milliseconds: a request may leave a little early, and counts from then.
    const waitMs = Math.floor(dueMs - performance.now());
    if (waitMs > 0) await sleep(waitMs);
    const sinceMs = Math.min(dueMs, performance.now());
    const isMeasured = dueMs >= startMs + load.warmUpMs;
    const answer = request(operations).then(() => {
      if (isMeasured) latency.add(performance.now() - sinceMs);
    });
    answers.push(answer);
  }
  await Promise.all(answers);
  return latency.summary();
}
