import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { flowOf } from '../../../replicator/test/support/flows.ts';
import { HostProxySockets } from '../../src/kernel/proxy-sockets.ts';

async function socketsNow(mayHaveProxy = true) {
  const logger = { warn: expect.fail };
  const sockets = new HostProxySockets({ mayHaveProxy: () => mayHaveProxy, logger });
  await sockets.refresh();
  return sockets;
}

it.each([
  ['127.0.0.2', '127.0.0.2'],
  ['::ffff:127.0.0.2', '127.0.0.2'],
  ['::1', '::1'],
])('M5: a socket of a server on %s is found by its flow to %s', async (bound, dst) => {
  const server = createServer().listen(0, bound);
  await once(server, 'listening');
  const dport = server.address().port;
  const client = connect(dport, dst);
  await Promise.all([once(client, 'connect'), once(server, 'connection')]);
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  const flow = { src: client.localAddress, sport: client.localPort, dst, dport };
  const sockets = await socketsNow();
  expect(sockets.has(flowOf(flow))).toBe(true);
  expect(sockets.has(flowOf({ ...flow, sport: 1 }))).toBe(false);
  expect((await socketsNow(false)).has(flowOf(flow))).toBe(false);
});

it("M5: a UDP socket with the server's address stands for all its clients", async () => {
  const socket = createSocket('udp4').bind(0, '127.0.0.2');
  await once(socket, 'listening');
  onTestFinished(() => void socket.close());
  const flow = { protocol: 17, dst: '127.0.0.2', dport: socket.address().port };
  const sockets = await socketsNow();
  expect(sockets.has(flowOf(flow))).toBe(true);
  expect(sockets.has(flowOf({ ...flow, dst: '127.0.0.3' }))).toBe(false);
});
