import type { Buffer } from 'node:buffer';
import net from 'node:net';
import tls from 'node:tls';
import { HandshakeQueue } from './handshake-queue.ts';
import type { TransportLimits } from './options.ts';
import type { SideChannel } from './side-channel.ts';

export interface MemberPortDependencies {
  /** Takes Raft's connections, and terminates their TLS. It does not listen itself. */
  readonly raftServer: net.Server;
  readonly sideChannel: SideChannel | undefined;
  readonly isMemberHost: (host: string) => boolean;
}

/**
 * The server that listens. It passes each connection to the side channel or to Raft, by its first byte. With TLS the connection first
 * waits for its turn. The members' addresses have a queue of their own, so that many other hosts cannot delay a reconnect.
 */
export function createMemberPort(
  { connectTimeoutMs, connectionsMax }: TransportLimits,
  { raftServer, sideChannel, isMemberHost }: MemberPortDependencies,
): net.Server {
  const hasTls = raftServer instanceof tls.Server;
  const waitingMax = Math.ceil(connectionsMax / 4);
  const [members, others] = [new HandshakeQueue(waitingMax), new HandshakeQueue(waitingMax)];
  const queueOf = (host: string): HandshakeQueue => (isMemberHost(host) ? members : others);
  raftServer.on('secureConnection', (socket: tls.TLSSocket) => {
    if (socket.authorized) queueOf(plainHost(socket.remoteAddress)).refund();
  });
  return net.createServer({ noDelay: true }, (socket) => {
    const host = plainHost(socket.remoteAddress);
    const queue = hasTls ? queueOf(host) : null;
    const timer = setTimeout(() => {
      socket.destroy();
      if (hasTls) raftServer.emit('tlsClientError', new Error('TLS handshake timeout'), socket);
    }, connectTimeoutMs);
    const pass = (first: Buffer): void => {
      clearTimeout(timer);
      if (sideChannel && first.length === 1 && first[0] === sideChannel.marker) {
        sideChannel.onConnection(socket);
        return;
      }
      socket.unshift(first);
      raftServer.emit('connection', socket);
      if (!hasTls) socket.resume();
    };
    socket.on('error', () => socket.destroy());
    socket.once('close', () => clearTimeout(timer));
    socket.once('data', (first: Buffer) => {
      socket.pause();
      if (queue === null) pass(first);
      else queue.request(host, socket, () => pass(first));
    });
    queue?.add(host, socket);
  });
}

/** Without the zone, and without the prefix that IPv4 clients have on an IPv6 socket. */
export function plainHost(host = ''): string {
  return host.replace(/^::ffff:(?=\d+\.)|%.*/g, '');
}
