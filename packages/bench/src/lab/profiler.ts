/**
 * Loaded into raftwalld for `--profile`. SIGUSR2 starts V8's profiler in every thread, and the next one stops it. The request file has
 * the prefix of the profiles' paths, and is removed as the answer. `--cpu-prof` would include the startup, and miss workers that have
 * their own `execArgv`.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread } from 'node:worker_threads';

type Post = (method: string) => Promise<unknown>;

/** A worker answers only when its blocking system call returns. */
const answerMsMax = 2_000;

async function connectThreads(): Promise<ReadonlyMap<string, Post>> {
  const session = new Session();
  const threads = new Map<string, Post>([['main', (method) => session.post(method)]]);
  const waiting: ((result: unknown) => void)[] = [];
  session.connect();
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
    const post: Post = (method) =>
      new Promise((resolve, reject) => {
        const message = JSON.stringify({ id: waiting.push(resolve), method });
        session.post('NodeWorker.sendMessageToWorker', { sessionId, message }).catch(reject);
      });
    threads.set(`${basename(workerInfo.url, '.js')}-${workerInfo.workerId}`, post);
  });
  session.on('NodeWorker.receivedMessageFromWorker', ({ params }) => {
    const { id, result } = JSON.parse(params.message) as { id: number; result: unknown };
    waiting[id - 1]?.(result);
  });
  await session.post('NodeWorker.enable', { waitForDebuggerOnStart: false });
  return threads;
}

if (isMainThread) {
  const request = process.env['BENCH_PROFILE_REQUEST']!;
  const threads = await connectThreads();
  let isRunning = false;
  process.on('SIGUSR2', async () => {
    const prefix = readFileSync(request, 'utf8');
    isRunning = !isRunning;
    const answers = [...threads].map(async ([name, post]): Promise<unknown> => {
      if (isRunning) return Promise.all([post('Profiler.enable'), post('Profiler.start')]);
      const { profile } = (await post('Profiler.stop')) as { profile: object };
      return writeFileSync(`${prefix}-${name}.cpuprofile`, JSON.stringify(profile));
    });
    await Promise.race([Promise.allSettled(answers), sleep(answerMsMax)]);
    rmSync(request);
  });
}
