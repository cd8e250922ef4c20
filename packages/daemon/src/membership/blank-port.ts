import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { DaemonConfig } from '../config/options.ts';
import { type BlankNode, SETUP_PROTOCOL, serveRequest } from '../setup/exchange.ts';

const connectionsMax = 128;
const handshakeTimeoutMs = 5_000;
/** The type, the version, and two bytes of length. */
const recordHeaderBytes = 5;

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
  const tlsServer = createTlsServer(options, (socket) =>
    serveRequest(socket, async ({ requireKey }) => {
      requireKey(key);
      return own;
    }),
  );
  tlsServer.on('tlsClientError', (_error, socket) => socket.destroy());
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    whenSetupClient(socket, () => tlsServer.emit('connection', socket));
  });
  server.maxConnections = connectionsMax;
  await once(server.listen({ host: node.listen.host, port: node.listen.port }), 'listening');
  return () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
}

/**
 * Closes a connection unless its first TLS record asks for the setup protocol. The members dial this port for Raft too. If they got
 * the certificate, they would report a member from another CA.
 */
function whenSetupClient(socket: Socket, accept: () => void): void {
  const timer = setTimeout(() => socket.destroy(), handshakeTimeoutMs);
  let hello = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    hello = Buffer.concat([hello, chunk]);
    if (hello.length < recordHeaderBytes) return;
    if (hello.length < recordHeaderBytes + hello.readUInt16BE(recordHeaderBytes - 2)) return;
    clearTimeout(timer);
    socket.off('data', onData).pause().unshift(hello);
    if (hello.includes(SETUP_PROTOCOL)) accept();
    else socket.destroy();
  };
  socket.on('data', onData).on('error', () => socket.destroy());
  socket.once('close', () => clearTimeout(timer));
}
