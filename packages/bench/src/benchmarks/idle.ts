import { setTimeout as sleep } from 'node:timers/promises';
import { type Benchmark, isRaftwall, type Sample } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';
import { residentBytes } from '../load/process-memory.ts';

export const idle: Benchmark = {
  name: 'idle',
  title: 'At rest',
  method: `A cluster without flows, from 45 s after its start, with the programs that the daemon starts. keepalived runs raftwall's liveness script every second.
CPU and writes are means of slices of 12 s, or 1 s with conntrackd. Memory is the daemon's resident size after each slice.`,
  rows: [
    { key: 'totalActive', title: 'active node with the script, % of a core', isMean: true },
    { key: 'totalStandby', title: 'standby with the script, % of a core', isMean: true },
    { key: 'restActive', title: 'active node without it, % of a core', isMean: true },
    { key: 'restStandby', title: 'standby without it, % of a core', isMean: true },
    { key: 'activeMiB', title: 'memory of the active node, MiB' },
    { key: 'standbyMiB', title: 'memory of the larger standby, MiB' },
    { key: 'disk', title: 'disk writes, GB a day', isMean: true },
  ],
  sides: ['raftwall', 'conntrackd', 'cache'],
  optionalSides: ['release'],
  settings: ['seconds', 'warm-up'],
  measure: (side, options) =>
    Lab.use(side, { ...options, needsDisks: true }, async (lab) => {
      // conntrackd has no periodic work and compiles nothing.
      if (isRaftwall(side)) await sleep(1_000 * (options['warm-up'] ?? 45));
      const samples: Sample[] = [];
      while (samples.length < options.runs) {
        const [slice] = await rest(lab, 1, isRaftwall(side) ? options.seconds : 1);
        const [active, ...standbys] = lab.pids.map((pid) => residentBytes(pid) / 1024 ** 2);
        samples.push({
          ...slice,
          totalActive: slice!['restActive']! + slice!['script']!,
          totalStandby: slice!['restStandby']! + slice!['script']!,
          activeMiB: active!,
          standbyMiB: Math.max(...standbys),
        });
      }
      return samples;
    }),
};

/** Measures a cluster in which nothing changes, in slices. */
export async function rest(lab: Lab, runs: number, seconds = 12): Promise<Sample[]> {
  const samples: Sample[] = [];
  while (samples.length < runs) {
    const scriptStartUs = lab.scriptUs;
    const { activeUs, standbyUs, gigabytesPerDay } = await lab.observe('rest', () =>
      sleep(1_000 * seconds),
    );
    samples.push({
      restActive: activeUs / seconds / 10_000,
      restStandby: standbyUs / seconds / 10_000,
      script: (lab.scriptUs - scriptStartUs) / seconds / 10_000,
      disk: gigabytesPerDay,
    });
  }
  lab.assertNoFailover();
  return samples;
}
