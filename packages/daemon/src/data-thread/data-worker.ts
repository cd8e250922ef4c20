import { DataPath, type PathPorts, type ToPath } from '@raftwall/replicator/data-path';
import { runDataThread } from './run-data-thread.ts';
import { warmUp } from './warm-up.ts';

/** A restore or a resync sends full pages of rows, less than this apart. */
const [pageBytesMin, pageGapMs] = [4_096, 200];

runDataThread((ports: PathPorts) => {
  const path = new DataPath(ports);
  let busyUntilMs = 0;
  return {
    onPeerMessage: (from, bytes) => path.onPeerMessage(from, bytes),
    onMessage: (message: ToPath) => {
      path.onMessage(message);
      if (message.kind === 'start')
        void warmUp(message.options, ports, () => performance.now() < busyUntilMs);
      else if (message.kind === 'write' && message.records.length >= pageBytesMin)
        busyUntilMs = performance.now() + pageGapMs;
    },
  };
});
