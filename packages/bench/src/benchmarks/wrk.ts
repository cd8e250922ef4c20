import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { plan, waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import { unprotectedFlows } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';

const connections = 32;
const measuredSeconds = 4;

export const wrk: Benchmark = {
  name: 'wrk',
  title: 'Short HTTP connections',
  method: `wrk runs ${connections} connections at a time to nginx through SNAT, each with one request, for ${measuredSeconds} s after a warm-up.`,
  rows: [
    { key: 'perSecond', title: '`async`: connections a second' },
    {
      key: 'perSecond',
      side: 'sync',
      title: '`sync`: connections a second',
    },
    {
      key: 'unprotected',
      side: 'sync',
      title: '`sync`: released unprotected, all runs',
      isTotal: true,
    },
  ],
  sides: ['raftwall', 'sync', 'release', 'conntrackd', 'cache'],
  settings: ['seconds', 'warm-up'],
  measure: (side, options) =>
    Lab.use(side, { ...options, needsVips: true }, (lab) => measure(lab, side, options)),
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample> {
  await startNginx(lab);
  // conntrackd gets the same warm-up, because ports that are used again cost more.
  await runWrk(lab, options['warm-up'] ?? 3);
  const { value, activeUs, standbyUs } = await lab.observe('wrk', () =>
    runWrk(lab, options.seconds ?? measuredSeconds),
  );
  lab.assertNoFailover();
  return {
    ...value,
    activeUsPerFlow: activeUs / value.requests,
    standbyUsPerFlow: standbyUs / value.requests,
    ...(side === 'sync'
      ? { unprotected: unprotectedFlows(await lab.active.raftwall.status()) }
      : {}),
  };
}

export async function runWrk(
  lab: Lab,
  seconds: number,
  flags: readonly string[] = ['-t1'],
): Promise<WrkReport> {
  const args = [
    ...flags,
    `-c${connections}`,
    `-d${seconds}s`,
    '-H',
    'Connection: close',
    `http://${plan.hostB}/`,
  ];
  const timeoutMs = 1000 * (seconds + 30);
  return parseWrk(await lab.cluster.topology.hostA.exec('wrk', args, { timeoutMs }));
}

/** It exits with the lab. */
export async function startNginx({ cluster: { directory, topology } }: Lab): Promise<void> {
  const file = join(directory, 'nginx.conf');
  writeFileSync(
    file,
    `daemon off;
master_process off;
pid ${directory}/nginx.pid;
events { worker_connections 4096; }
http {
  access_log off;
  server { listen 80 backlog=4096; return 200 "ok"; }
}
`,
  );
  topology.hostB.spawn('nginx', ['-e', 'stderr', '-c', file], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const listener = async (): Promise<string | null> =>
    (await topology.hostB.exec('ss', ['-Hltn', 'sport = :80'])) || null;
  await waitFor('nginx listens', listener, { timeoutMs: 10_000 });
}

interface WrkReport {
  readonly perSecond: number;
  readonly requests: number;
  readonly errors: number;
}

/** @throws {Error} If wrk completed no request. */
export function parseWrk(text: string): WrkReport {
  const requests = Number(/(\d+) requests in/.exec(text)?.[1]);
  const perSecond = Number(/^Requests\/sec: +([\d.]+)/m.exec(text)?.[1]);
  if (!(requests > 0 && perSecond > 0)) throw new Error(`wrk completed no request: ${text}`);
  const errors: string[] = /Socket errors:.*/.exec(text)?.[0].match(/\d+/g) ?? [];
  return { perSecond, requests, errors: errors.reduce((sum, it) => sum + Number(it), 0) };
}
