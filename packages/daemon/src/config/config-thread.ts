import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { Turns } from '@raftwall/replicator/tasks';
import { type ConfigAnswer, type ConfigJob, type ConfigJobs, runJob } from './config-jobs.ts';
import { ConfigError, fileFault } from './fault.ts';

/** A job of this size takes a few milliseconds, which is less than the start of a thread. */
const inlineLengthMax = 6_000;
const heapMiBMax = 256;
const jobMsMax = 20_000;
const idleMs = 3_000;

let worker: Worker | null = null;
let idleTimer: NodeJS.Timeout | undefined;
const turns = new Turns();

/**
 * Parses or validates a configuration in a running daemon. A large one takes seconds, and a leader whose event loop stalls loses its
 * leadership. So large jobs run one after the other in a thread, which exits when it is idle.
 * @throws {ConfigError} As the job does, or if the thread fails or exceeds its memory or time.
 */
export async function offLoop<Name extends keyof ConfigJobs>(
  name: Name,
  ...args: Parameters<ConfigJobs[Name]>
): Promise<ReturnType<ConfigJobs[Name]>> {
  const job = { name, args };
  return (isSmall(job) ? runJob(job) : await inTurn(job)) as ReturnType<ConfigJobs[Name]>;
}

/** With aliases, a short YAML text can expand to thousands of values. */
function isSmall({ args }: ConfigJob): boolean {
  const text = JSON.stringify(args);
  return text.length <= inlineLengthMax && !text.includes('*');
}

async function inTurn(job: ConfigJob): Promise<unknown> {
  const answer = await turns.take(() => ask(job));
  if ('faults' in answer) throw new ConfigError(answer.faults);
  return answer.result;
}

/** The thread keeps the process alive only during a job. */
async function ask(job: ConfigJob): Promise<ConfigAnswer> {
  clearTimeout(idleTimer);
  worker ??= startThread();
  const thread = worker;
  thread.ref();
  try {
    thread.postMessage(job);
    const [answer] = await once(thread, 'message', { signal: AbortSignal.timeout(jobMsMax) });
    thread.unref();
    idleTimer = setTimeout(stopThread, idleMs).unref();
    return answer;
  } catch (error) {
    stopThread();
    const { code, message } = error as NodeJS.ErrnoException;
    const isTooLarge = code === 'ABORT_ERR' || code === 'ERR_WORKER_OUT_OF_MEMORY';
    throw fileFault(
      isTooLarge
        ? `is too large to be checked in ${jobMsMax / 1000} s and ${heapMiBMax} MiB`
        : `could not be checked: ${message}`,
    );
  }
}

/** Any exit of the thread is an error for the job that waits for it. */
function startThread(): Worker {
  const thread = new Worker(new URL('./config-worker.js', import.meta.url), {
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: heapMiBMax },
  });
  thread.on('error', () => {
    if (worker === thread) worker = null;
  });
  thread.on('exit', (code) => thread.emit('error', new Error(`a thread exited with code ${code}`)));
  return thread;
}

function stopThread(): void {
  void worker?.terminate();
  worker = null;
}
