import { connect, type Socket } from 'node:net';
import type { OpeningsReport } from './protocol.ts';

/** TCP connections that open at an even rate, and then stay idle until they are probed. */
export class Openings {
  readonly #timer: NodeJS.Timeout;
  readonly #connecting = new Set<Socket>();
  readonly #established: Socket[] = [];
  readonly #connectMs: number[] = [];

  constructor(
    address: { readonly host: string; readonly port: number },
    perSecond: number,
    count: number,
  ) {
    const startMs = performance.now();
    let begun = 0;
    this.#timer = setInterval(() => {
      const due = Math.min(count, ((performance.now() - startMs) * perSecond) / 1000);
      for (; begun < due; begun += 1) this.#open(address);
    }, 1);
  }

  /** No more connections open, and those that are not established yet are given up. */
  stop(): void {
    clearInterval(this.#timer);
    for (const socket of this.#connecting) socket.destroy();
  }

  /** Sends a byte on each established connection, and waits for the echoes until none has come for `silenceMs`. */
  async probe(silenceMs: number): Promise<OpeningsReport> {
    this.stop();
    const sockets = this.#established;
    let dead = sockets.length;
    let lastEchoMs = performance.now();
    for (const socket of sockets) {
      socket.write('?');
      socket.once('data', () => {
        dead -= 1;
        lastEchoMs = performance.now();
      });
    }
    while (dead > 0 && performance.now() - lastEchoMs < silenceMs) {
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    for (const socket of sockets) socket.resetAndDestroy();
    const sorted = this.#connectMs.toSorted((left, right) => left - right);
    const at = (share: number): number => sorted[Math.ceil(share * sorted.length) - 1] ?? 0;
    const connectMs = { p50: at(0.5), p99: at(0.99), max: at(1) };
    return { established: sockets.length, dead, connectMs };
  }

  #open(address: { readonly host: string; readonly port: number }): void {
    const startMs = performance.now();
    const socket = connect(address, () => {
      this.#connectMs.push(performance.now() - startMs);
      this.#connecting.delete(socket);
      this.#established.push(socket);
    });
    socket.on('error', () => socket.destroy());
    this.#connecting.add(socket);
  }
}
