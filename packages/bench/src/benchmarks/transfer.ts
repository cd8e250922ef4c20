import { setTimeout as sleep } from 'node:timers/promises';
import type { Benchmark, Sample } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';
import { openStream, streamRule } from '../lab/stream.ts';

/** A release that judges the move needs longer for the command. Both are watched for the same time. */
const watchMs = 6_000;

export const transfer: Benchmark = {
  name: 'transfer',
  title: 'A planned move',
  method: `A pair has 20 busy sessions, and a server sends a UDP datagram every millisecond through SNAT.
The pause is the longest silence at the client in the 6 s from the start of \`raftwall transfer\`.`,
  rows: [
    { key: 'pause', title: 'pause, ms' },
    { key: 'command', title: 'time of the command, ms' },
  ],
  sides: ['raftwall', 'release'],
  settings: [],
  runs: 10,
  measure: (side, options) => {
    const cluster = { firewalls: 2, rules: { extra: [streamRule] } };
    return Lab.use(side, { ...options, cluster }, (lab) => transfers(lab, options.runs));
  },
};

async function transfers({ cluster }: Lab, runs: number): Promise<Sample[]> {
  const sessions = await cluster.openSessions({ sessions: 20 });
  const takePauseMs = await openStream(cluster);
  const samples: Sample[] = [];
  while (samples.length < runs) {
    await cluster.waitReady();
    const master = cluster.holder!;
    const target = cluster.firewalls.find((it) => it !== master)!;
    await takePauseMs();
    const [startMs, watched] = [performance.now(), sleep(watchMs)];
    await master.raftwall.command(['transfer', target.id]);
    const command = performance.now() - startMs;
    await watched;
    samples.push({ pause: await takePauseMs(), command });
  }
  await sessions.assertSurvival();
  await sessions.close();
  return samples;
}
