import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { createServer } from 'node:tls';
import type { DaemonConfig } from '../config/options.ts';
import { type BlankNode, SETUP_PROTOCOL, serveRequest } from '../setup/exchange.ts';

const connectionsMax = 128;
const handshakeTimeoutMs = 5_000;

/**
 * The member port of a node without a cluster. It describes the node to those that prove the secret.
 * @returns A function that closes the port and its connections.
 */
export async function openBlankPort(
  { node, peers }: DaemonConfig,
  own: BlankNode,
  key: Buffer,
): Promise<() => void> {
  const options = {
    cert: await readFile(peers.tls!.cert),
    key: await readFile(peers.tls!.key),
    minVersion: 'TLSv1.3' as const,
    ALPNProtocols: [SETUP_PROTOCOL],
    handshakeTimeout: handshakeTimeoutMs,
  };
  const server = createServer(options, (socket) =>
    serveRequest(socket, async ({ requireKey }) => {
      requireKey(key);
      return own;
    }),
  );
  const sockets = new Set<Socket>();
  server.maxConnections = connectionsMax;
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  server.on('tlsClientError', (_error, socket) => socket.destroy());
  await once(server.listen({ host: node.listen.host, port: node.listen.port }), 'listening');
  return () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
}
