import { type ConnectionLoad, runConnections } from './connections.ts';

/** The client's process: answers each load with its report. */
process.on('message', async (load: ConnectionLoad) => {
  process.send?.({ kind: 'run', ...(await runConnections(load)) });
});
