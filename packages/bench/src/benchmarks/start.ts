import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Firewall, reniceThreads, waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';
import { cpuUsWithChildren } from '../load/process-cpu.ts';
import { residentBytes } from '../load/process-memory.ts';
import { delayRound } from './delay.ts';

export const start: Benchmark = {
  name: 'start',
  title: 'Start',
  method: `Three daemons start together, and then one standby's daemon restarts. It is up when it notifies systemd and logs "The node is up".
One round of the [replication delay](#replication-delay) follows each start, as soon as the daemons are ready.`,
  rows: [
    { key: 'up', title: 'restart: until the node is up, s' },
    { key: 'cpu', title: 'restart: CPU until then, s' },
    { key: 'ready', title: 'restart: until it is ready, s' },
    { key: 'restartedP50', title: 'restart: delay, p50, ms' },
    { key: 'restartedP99', title: 'restart: delay, p99, ms' },
    { key: 'memory', title: 'restart: memory after that round, MiB' },
    { key: 'coldP50', title: 'start of all: delay, p50, ms' },
    { key: 'coldP99', title: 'start of all: delay, p99, ms' },
  ],
  sides: ['raftwall', 'release'],
  showsRelease: true,
  settings: ['rate'],
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, options)),
};

const polling = { intervalMs: 20, timeoutMs: 60_000 };

async function measure(lab: Lab, { rate }: Options): Promise<Sample> {
  const standby = lab.standbys[0]!;
  const cold = await delayRound('cold', lab, rate);
  const times = await restart(standby);
  const restarted = await delayRound('restarted', lab, rate);
  lab.assertNoFailover();
  return {
    ...times,
    ...restarted,
    ...cold,
    memory: residentBytes(standby.raftwall.pid) / 1024 ** 2,
  };
}

async function restart(firewall: Firewall): Promise<Sample> {
  const { id, directory, raftwall } = firewall;
  await firewall.stopDaemon();
  const log = join(directory, 'run/raftwalld.log');
  const earlierBytes = statSync(log).size;
  const startMs = performance.now();
  const seconds = (): number => (performance.now() - startMs) / 1_000;
  firewall.startRaftwall();
  const isUp = (): true | null =>
    readFileSync(log).includes('The node is up', earlierBytes) || null;
  await waitFor(`${id} is up`, isUp, polling);
  const up = seconds();
  const cpu = cpuUsWithChildren(raftwall.pid) / 1e6;
  reniceThreads(firewall);
  await waitFor(`${id} is ready`, async () => (await raftwall.status()).ready || null, polling);
  return { up, cpu, ready: seconds() };
}
