import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CommandError } from '../errors.ts';
import { holdsWithin } from './daemon-state.ts';

/** Longer than the waits of one command, for its turn and for readiness. */
const waitMsMax = 1_800_000;
/** flock's exit code for a lock that another process has. */
const taken = 1;

/** Runs `work` while no other `raftwall up` runs on this machine. The kernel releases the lock of a command that is killed. */
export async function aloneOnMachine<Result>(
  root: string,
  report: (line: string) => void,
  work: () => Promise<Result>,
): Promise<Result> {
  const file = join(root, 'run/raftwall-up.lock');
  mkdirSync(dirname(file), { recursive: true });
  const fd = openSync(file, 'a', 0o600);
  try {
    if (!tryLock(fd)) {
      report('Waiting for another raftwall up on this machine');
      if (!(await holdsWithin(waitMsMax, () => tryLock(fd))))
        throw new CommandError(
          'another raftwall up on this machine has not finished',
          `It may be waiting for an answer. lslocks shows the process that has locked ${file}.`,
        );
    }
    return await work();
  } finally {
    closeSync(fd);
  }
}

/** Node.js has no flock(2). The lock belongs to the open file, so it outlasts the program that takes it. */
function tryLock(fd: number): boolean {
  const { status, error, stderr } = spawnSync('flock', ['-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', fd],
  });
  if (status === 0 || status === taken) return status === 0;
  throw new CommandError(
    `flock failed: ${error?.message ?? String(stderr).trim()}`,
    'Check that util-linux is installed.',
  );
}
