import { parentPort, workerData } from 'node:worker_threads';
import { exchange } from './command-exchange.ts';
import { CommandQueue, type CommandQueueShape } from './command-queue.ts';

/** What the command worker is started with. */
export interface CommandWorkerData {
  readonly fd: number;
  readonly queue: CommandQueueShape;
}

const data = workerData as CommandWorkerData;
const queue = new CommandQueue(data.queue);

for (let done = queue.completed(); queue.waitForWork(done); ) {
  exchange(data.fd, queue.place(done));
  done = (done + 1) | 0;
  if (queue.complete()) parentPort?.postMessage(null);
}
