import { setTimeout as sleep } from 'node:timers/promises';
import {
  type AdminClient,
  type Readiness,
  RefusedError,
  UnreachableError,
} from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { statusText } from '../output/status-text.ts';
import { jsonText } from '../output/table.ts';

/** Between two looks at a node that is not ready: short beside an election, long beside a request. */
const POLL_MS = 100;
/** However short the wait, a node gets so long for its first answer. */
const ANSWER_MS_MIN = 5000;
/** Timers know no more: 24 days. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** `status`: what the node knows of itself. */
export const status: Run = async ({ client, terminal, json, verbose }) => {
  const answer = await client.status();
  const view = verbose ? 'verbose' : 'summary';
  await terminal.out(json ? jsonText(answer) : statusText(answer, terminal, view));
  return EXIT.done;
};

/** Prints what needs no daemon. */
export function printText(text: string): Run {
  return async ({ terminal }) => {
    await terminal.out(text);
    return EXIT.done;
  };
}

/** `status --wait-ready SECONDS`: the same once the node is ready; 4 if that takes longer. */
export function statusWhenReady(seconds: string): Run {
  const limitSeconds = Number(seconds);
  if (seconds.trim() === '' || !Number.isFinite(limitSeconds) || limitSeconds < 0) {
    throw new UsageError(`--wait-ready needs a number of seconds, not ${seconds}`);
  }
  return async (context) => {
    const { ready, reason } = await waitReady(context.client, limitSeconds * 1000);
    if (ready) return await status(context);
    context.terminal.err(`raftwall: not ready after ${limitSeconds} s: ${reason}\n`);
    return EXIT.notReady;
  };
}

/** @throws {UnreachableError} If nobody answered at all by the deadline: a daemon that starts may take a while to listen. */
async function waitReady(client: AdminClient, limitMs: number): Promise<Readiness> {
  const deadlineMs = performance.now() + limitMs;
  const [firstAnswer, deadline] = [timeoutOf(Math.max(limitMs, ANSWER_MS_MIN)), timeoutOf(limitMs)];
  let last: Readiness | null = null;
  for (;;) {
    const signal = last === null ? firstAnswer : deadline;
    const answer = await client.readiness(signal).catch((error: unknown) => error);
    const isOver = signal.aborted || performance.now() + POLL_MS > deadlineMs;
    if (answer instanceof Error) {
      // A daemon that stands still has said before why it is not ready.
      if (signal.aborted && last !== null) return last;
      const mayPass = answer instanceof UnreachableError || isRateLimit(answer);
      if (isOver || !mayPass) throw answer;
    } else {
      last = answer as Readiness;
      if (isOver || last.ready) return last;
    }
    await sleep(POLL_MS);
  }
}

function timeoutOf(limitMs: number): AbortSignal {
  return AbortSignal.timeout(Math.min(Math.ceil(limitMs), TIMER_MS_MAX));
}

function isRateLimit(error: Error): boolean {
  return error instanceof RefusedError && error.problem === 'rate-limited';
}
