import { setTimeout as sleep } from 'node:timers/promises';
import { type Benchmark, isRaftwall, type Sample } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';

export const idle: Benchmark = {
  name: 'idle',
  title: 'At rest',
  method:
    'A cluster without flows, from 45 s after its start, with the programs that the daemon starts. Means of slices of 12 s, or 1 s with conntrackd.',
  rows: [
    { key: 'restActive', title: 'active node, % of a core', isMean: true },
    { key: 'restStandby', title: 'standby, % of a core', isMean: true },
    { key: 'disk', title: 'disk writes, GB a day', isMean: true },
  ],
  sides: ['raftwall', 'release', 'conntrackd', 'cache'],
  settings: ['seconds', 'warm-up'],
  measure: (side, options) =>
    Lab.use(side, { ...options, needsDisks: true }, async (lab) => {
      // conntrackd has no periodic work and compiles nothing.
      if (!isRaftwall(side)) return await rest(lab, options.runs, 1);
      await sleep(1_000 * (options['warm-up'] ?? 45));
      return await rest(lab, options.runs, options.seconds);
    }),
};

/** Measures a cluster in which nothing changes, in slices. */
export async function rest(lab: Lab, runs: number, seconds = 12): Promise<Sample[]> {
  const samples: Sample[] = [];
  while (samples.length < runs) {
    const { activeUs, standbyUs, gigabytesPerDay } = await lab.observe('rest', () =>
      sleep(1_000 * seconds),
    );
    samples.push({
      restActive: activeUs / seconds / 10_000,
      restStandby: standbyUs / seconds / 10_000,
      disk: gigabytesPerDay,
    });
  }
  lab.assertNoFailover();
  return samples;
}
