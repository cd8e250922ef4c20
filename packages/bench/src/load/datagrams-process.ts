/** Sends UDP queries, each of which is a new flow. */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { type DatagramRequest, ports } from './datagrams.ts';

const query = Buffer.from('?');
/** A client that is late catches up in steps of this size. */
const batchMax = 100;
const sockets: Socket[] = [];

async function bind(count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    // The default lookup costs a turn of the tick queue for each datagram.
    const socket = createSocket({ type: 'udp4', lookup: (host, _, done) => done(null, host, 4) });
    const listening = once(socket, 'listening');
    sockets.push(socket.bind(ports.firstClient + at, '0.0.0.0'));
    await listening;
  }
}

async function send(host: string, perSecond: number): Promise<void> {
  const flows = sockets.length * ports.servers;
  const startMs = performance.now();
  for (let sent = 0; sent < flows; ) {
    const due = ((performance.now() - startMs) * perSecond) / 1000;
    for (const end = Math.min(due, flows, sent + batchMax); sent < end; sent += 1) {
      const socket = sockets[Math.floor(sent / ports.servers)]!;
      socket.send(query, ports.firstServer + (sent % ports.servers), host);
    }
    await (sent < due ? nextTurn() : sleep(1));
  }
}

process.on('message', async (request: DatagramRequest) => {
  if (request.kind === 'bind') await bind(request.flows / ports.servers);
  else void send(request.host, request.perSecond);
  process.send!(request);
});
process.on('disconnect', () => process.exit());
