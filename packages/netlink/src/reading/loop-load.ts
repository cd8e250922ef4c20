import { performance } from 'node:perf_hooks';

const sampleMs = 25;
/** Shares of the time in which the loop is not idle. */
const [light, heavy] = [0.35, 0.75];

let sampledAtMs = 0;
let idleMs = 0;
let load = 0;

/** How busy this thread's event loop has just been, from 0 to 1. */
export function loopLoad(): number {
  const elapsedMs = performance.now() - sampledAtMs;
  if (elapsedMs < sampleMs) return load;
  const { idleTime } = performance.nodeTiming;
  const busy = 1 - (idleTime - idleMs) / elapsedMs;
  sampledAtMs += elapsedMs;
  idleMs = idleTime;
  load = Math.max(0, Math.min(1, (busy - light) / (heavy - light)));
  return load;
}
