import { median } from './report/statistics.ts';

/** Nanoseconds of CPU that this process has used: on a shared machine the only time that repeats. */
export function cpuNs(): number {
  const { user, system } = process.cpuUsage();
  return 1000 * (user + system);
}

/** Runs `work` `runs` times (after one warm-up) and gives the CPU nanoseconds per item of each. */
export function timesNs(runs: number, items: number, work: () => void): readonly number[] {
  work();
  return Array.from({ length: runs }, () => {
    const start = cpuNs();
    work();
    return (cpuNs() - start) / items;
  });
}

/** For the notes of a report: what the machine did to everything that it measures. */
export function loopNote(): string {
  const steps = 100_000_000;
  let sum = 0;
  const ns = timesNs(3, steps, () => {
    for (let step = 0; step < steps; step += 1) sum = (sum + step) | 0;
  });
  // Whoever reads the sum keeps the compiler from leaving the loop out.
  const stepNs = sum === 1 ? 0 : median(ns);
  return `Times are CPU time. A step of a plain loop took ${stepNs.toFixed(2)} ns afterwards; on an idle machine it is about 0.5.`;
}
