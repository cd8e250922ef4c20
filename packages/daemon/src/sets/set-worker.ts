import { parentPort, workerData } from 'node:worker_threads';
import { nameThread } from '../process-name.ts';
import { SetEngine } from './set-engine.ts';
import type { ToSetThread } from './set-messages.ts';

// The systemd unit lowers its priority by this name.
nameThread('raftwall-sets');
const engine = new SetEngine(workerData, (message) => parentPort!.postMessage(message));
process.on('exit', () => engine.close());
parentPort!.on('message', (message: ToSetThread) => {
  if (message.kind === 'stop') void engine.save().then(() => process.exit());
  else engine.onMessage(message);
});
