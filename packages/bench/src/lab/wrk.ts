import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { plan, waitFor } from '@raftwall/lab';
import type { Lab } from './lab.ts';

const connections = 32;

/** Each connection has one request. */
export async function runWrk(
  lab: Lab,
  seconds: number,
  flags: readonly string[],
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
