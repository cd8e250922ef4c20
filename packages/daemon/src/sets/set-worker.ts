import { parentPort, workerData } from 'node:worker_threads';
import { SetEngine } from './set-engine.ts';
import type { ToSetThread } from './set-messages.ts';

const engine = new SetEngine(workerData, (message) => parentPort!.postMessage(message));
process.on('exit', () => engine.close());
parentPort!.on('message', (message: ToSetThread) => {
  if (message.kind === 'stop') void engine.save().then(() => process.exit());
  else engine.onMessage(message);
});
