const sleeper = new Int32Array(new SharedArrayBuffer(4));

/** The same in all processes, unlike `performance.now()`. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Blocks the thread. Unlike a timer, it can wait for less than a millisecond. */
export function sleepSync(ms: number): void {
  if (ms > 0) Atomics.wait(sleeper, 0, 0, ms);
}
