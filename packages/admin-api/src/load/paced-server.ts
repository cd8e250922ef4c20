import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TlsOptions } from 'node:tls';
import { ConnectionLimit } from './connection-limit.ts';
import { HttpConnection } from './http-connection.ts';
import type { LoopShare } from './loop-share.ts';
import { PacedSocket } from './paced-socket.ts';

/** Holds a ClientHello. */
const TLS_SLICE_BYTES = 4096;

export interface PacedServerOptions {
  readonly tls: TlsOptions | null;
  readonly connectionsMax: number;
}

/** An HTTP or HTTPS server that does TLS handshakes and parses requests only in turns, with separate queues for each remote address. */
export function createPacedServer(
  { tls, connectionsMax }: PacedServerOptions,
  share: LoopShare,
  handler: RequestListener,
): Server {
  const inputOf = (address: string | undefined): string => `input from ${address}`;
  const serve: RequestListener = (request, response) => {
    const connection = request.socket as Duplex as HttpConnection;
    connection.serve(response, () => handler(request, response));
  };
  const server: Server = tls === null ? createServer(serve) : createTlsServer(tls, serve);
  wrapSockets(server, tls === null ? 'connection' : 'secureConnection', (socket) => {
    const address = tls === null ? socket.remoteAddress : addressBelowTls(socket);
    return new HttpConnection(socket, address, () => share.turn(inputOf(address)));
  });
  if (tls !== null) {
    wrapSockets(server, 'connection', (socket) => {
      const address = socket.remoteAddress;
      // The first slice costs the most. Connections that are past it do not wait for the handshakes of others.
      let queue = `handshakes of ${address}`;
      const turn = async (): Promise<void> => {
        await share.turn(queue);
        queue = inputOf(address);
      };
      const pacing = { sliceBytes: TLS_SLICE_BYTES, beforeSlice: turn, beforeEnd: turn };
      return new PacedSocket(socket, address, pacing);
    });
  }
  const limit = new ConnectionLimit(connectionsMax);
  server.on('connection', (socket) => limit.add(socket));
  server.headersTimeout = 10_000;
  server.requestTimeout = 30_000;
  server.keepAliveTimeout = 5000;
  return server;
}

/** Gives the server's own listeners the wrapped socket. They accept any Duplex stream. */
function wrapSockets(server: Server, event: string, wrap: (socket: Socket) => Duplex): void {
  const listeners = server.listeners(event);
  server.removeAllListeners(event).on(event, (socket: Socket) => {
    const wrapped = wrap(socket);
    for (const listener of listeners) listener.call(server, wrapped);
  });
}

/** A TLS socket over a Duplex stream has no `remoteAddress`, and Node.js has no public way to reach that stream. */
function addressBelowTls(socket: Socket): string {
  const { _handle: handle } = socket as { _handle?: { _parentWrap?: { stream?: PacedSocket } } };
  return handle?._parentWrap?.stream?.remoteAddress ?? 'unknown';
}
