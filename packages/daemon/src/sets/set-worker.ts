import { getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { nameThread } from '../process-name.ts';
import { SetEngine } from './set-engine.ts';
import type { ToSetThread } from './set-messages.ts';

nameThread('raftwall-sets');
try {
  // Flows go first. On Linux this applies only to the calling thread.
  setPriority(Math.min(19, getPriority() + 5));
} catch {
  // A sandbox may forbid it.
}
const engine = new SetEngine(workerData, (message) => parentPort!.postMessage(message));
process.on('exit', () => engine.close());
parentPort!.on('message', (message: ToSetThread) => {
  if (message.kind === 'stop') void engine.save().then(() => process.exit());
  else engine.onMessage(message);
});
