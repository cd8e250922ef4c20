import { nextBeatMs } from '@raftwall/replicator';

/**
 * Like `setInterval`, but at multiples of the period, when the node is awake anyway. It does not keep the process alive.
 * @returns the way to stop
 */
export function onBeat(periodMs: number, work: () => void): () => void {
  let timer: NodeJS.Timeout;
  const schedule = (): void => {
    const nowMs = performance.now();
    timer = setTimeout(beat, Math.ceil(nextBeatMs(nowMs, periodMs) - nowMs)).unref();
  };
  const beat = (): void => {
    schedule();
    work();
  };
  schedule();
  return () => clearTimeout(timer);
}
