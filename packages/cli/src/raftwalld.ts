import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { CommandError } from './errors.ts';

const NEXT = 'Fix the error and try again. raftwalld --check validates the configuration.';

/** Beside this package, else where the system finds it. */
function raftwalldPath(): string {
  const beside = fileURLToPath(new URL('../../daemon/bin/raftwalld', import.meta.url));
  return existsSync(beside) ? beside : 'raftwalld';
}

/**
 * Runs the daemon's program for something that only it knows, such as its configuration and its data directory.
 * @returns What it printed.
 * @throws {CommandError} If it fails, with what it said.
 */
export function runRaftwalld(args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(raftwalldPath(), args, (cause, stdout, stderr) => {
      if (cause === null) resolve(stdout);
      else reject(new CommandError(stderr.trim() || cause.message, NEXT, { cause }));
    });
  });
}
