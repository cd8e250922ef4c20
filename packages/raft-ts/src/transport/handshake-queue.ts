import type { Socket } from 'node:net';
import { TokenBucket } from './token-bucket.ts';

/** A TLS handshake takes up to 10 ms of the event loop that also sends the heartbeats. */
const handshakesPerSecond = 10;
const handshakesBurst = 32;

/** Limits the rate of TLS handshakes. The remote hosts take turns, so that one cannot keep the others out. */
export class HandshakeQueue {
  readonly #waitingMax: number;
  readonly #bucket = new TokenBucket(handshakesPerSecond, handshakesBurst);
  /** The host whose turn is next comes first. A socket has no function until its client has sent something. */
  readonly #hosts = new Map<string, Map<Socket, (() => void) | null>>();
  #isScheduled = false;

  constructor(waitingMax: number) {
    this.#waitingMax = waitingMax;
  }

  /** Adds a new connection. Above the limit, the oldest one of the host that has the most is closed. */
  add(host: string, socket: Socket): void {
    this.#hosts.set(host, (this.#hosts.get(host) ?? new Map()).set(socket, null));
    socket.once('close', () => this.#remove(host, socket));
    const all = [...this.#hosts];
    if (all.reduce((sum, [, it]) => sum + it.size, 0) <= this.#waitingMax) return;
    const [busiest, sockets] = all.reduce((most, it) => (it[1].size > most[1].size ? it : most));
    const [oldest] = sockets.keys();
    this.#remove(busiest, oldest!.destroy());
  }

  /** Calls `start` in the turn of an added connection, unless it closes first. */
  request(host: string, socket: Socket, start: () => void): void {
    this.#hosts.get(host)?.set(socket, start);
    if (!this.#isScheduled) this.#serve();
  }

  /** Returns one handshake to the rate limit, because its client had a valid certificate. */
  refund(): void {
    this.#bucket.take(-1);
  }

  #serve(): void {
    this.#isScheduled = false;
    for (const [host, sockets] of this.#hosts) {
      for (const [socket, start] of sockets) {
        if (start === null || socket.destroyed) continue;
        this.#hosts.delete(host);
        this.#hosts.set(host, sockets);
        this.#remove(host, socket);
        // Also within a burst, timers and messages come between two handshakes.
        this.#isScheduled = true;
        setTimeout(() => this.#serve(), this.#bucket.take(1)).unref();
        start();
        return;
      }
    }
  }

  #remove(host: string, socket: Socket): void {
    const sockets = this.#hosts.get(host);
    if (sockets?.delete(socket) && sockets.size === 0) this.#hosts.delete(host);
  }
}
