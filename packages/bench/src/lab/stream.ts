import { type Cluster, plan } from '@raftwall/lab';
import { AskedProcess } from '../load/asked-process.ts';
import type { StreamAnswer, StreamRequest } from '../load/stream-process.ts';
import { prefer } from './launcher.ts';

export const streamRule = '-A FORWARD -i eth1 -p udp -j ACCEPT';

/** The server sends a datagram every millisecond. @returns how to get the longest silence at the client since the last call */
export async function openStream({ topology }: Cluster): Promise<() => Promise<number>> {
  const [client, server] = [topology.hostA, topology.hostB].map(
    ({ name }) => new AskedProcess<StreamRequest, StreamAnswer>('stream-process.js', [], name),
  );
  await server!.ask({ kind: 'serve' });
  await client!.ask({ kind: 'open', host: plan.hostB });
  for (const it of [client!, server!]) prefer(it.pid);
  return async () => (await client!.ask({ kind: 'pause' })).pauseMs;
}
