import {
  DataLoop,
  type DataPorts,
  onBrokenInvariant,
  type ToDataThread,
} from '@raftwall/replicator/data-loop';
import { runDataThread } from './run-data-thread.ts';
import { warmUp } from './warm-up.ts';

/** A restore or a resync sends full pages of rows, less than this apart. */
const [pageBytesMin, pageGapMs] = [4_096, 200];

runDataThread((ports: DataPorts) => {
  const loop = new DataLoop(ports);
  onBrokenInvariant(ports.clock, (error) => ports.post({ kind: 'broken-invariant', error }));
  let busyUntilMs = 0;
  return {
    onPeerMessage: (from, bytes) => loop.onPeerMessage(from, bytes),
    onMessage: (message: ToDataThread) => {
      loop.onMessage(message);
      if (message.kind === 'start')
        void warmUp(message.options, ports, () => performance.now() < busyUntilMs);
      else if (message.kind === 'write' && message.records.length >= pageBytesMin)
        busyUntilMs = performance.now() + pageGapMs;
    },
  };
});
