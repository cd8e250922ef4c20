import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AdminClient, UnreachableError } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';

/** Leaving in order takes seconds at most (rule V4); systemd waits as long as this. */
const LIMIT_MS = 30_000;
const POLL_MS = 50;

/** `-k`: has the daemon leave in order and returns when it is gone, so that another may start at once. */
export const shutDown: Run = async ({ client, isOnThisMachine, terminal }) => {
  const pid = await client.shutDown();
  const deadlineMs = performance.now() + LIMIT_MS;
  // Its process outlives its socket: until the end it holds what the next one needs.
  while ((await answers(client)) || (isOnThisMachine && (await isAlive(pid)))) {
    if (performance.now() > deadlineMs) {
      throw new CommandError(
        `raftwalld (process ${pid}) did not exit within ${LIMIT_MS / 1000} s`,
        `Check its log. To force it, run kill -9 ${pid}.`,
      );
    }
    await sleep(POLL_MS, undefined, { signal: terminal.stopped });
  }
  return EXIT.done;
};

async function answers(client: AdminClient): Promise<boolean> {
  try {
    await client.readiness();
    return true;
  } catch (error) {
    return !(error instanceof UnreachableError);
  }
}

/** A process has closed its files and sockets when it is a zombie without other threads. */
async function isAlive(pid: number): Promise<boolean> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
  return status !== '' && !(/^State:\s+[ZX]/m.test(status) && /^Threads:\s+[01]$/m.test(status));
}
