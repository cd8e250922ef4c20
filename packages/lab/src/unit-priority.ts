import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import type { Firewall } from './firewall.ts';

const UNIT = new URL('../../../deploy/systemd/raftwalld.service', import.meta.url);

/** `Nice=` of raftwalld's systemd unit. */
export function unitNice(): number {
  return Number(/^Nice=(-?\d+)$/m.exec(readFileSync(UNIT, 'utf8'))?.[1] ?? 0);
}

/** The environment in which raftwalld starts at that priority, through a `node` that comes first in PATH. */
export function unitEnvironment(directory: string, nodeOptions = ''): Record<string, string> {
  const programs = join(directory, 'bin');
  const command = `exec nice -n ${unitNice() - getPriority()} "${process.execPath}" ${nodeOptions} "$@"`;
  mkdirSync(programs, { recursive: true });
  writeFileSync(join(programs, 'node'), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return { PATH: `${programs}:${process.env['PATH']}`, RUNTIME_DIRECTORY: join(directory, 'run') };
}

/** Runs the commands with which the unit sets the priorities of the threads after a start. */
export function reniceThreads({ directory, raftwall }: Firewall): void {
  const lines = readFileSync(UNIT, 'utf8').matchAll(/^ExecStartPost=[-+]*(.*renice.*)$/gm);
  const env = {
    ...process.env,
    MAINPID: `${raftwall.pid}`,
    RUNTIME_DIRECTORY: join(directory, 'run'),
  };
  for (const [, command] of lines) execFileSync('sh', ['-c', command!], { env });
}
