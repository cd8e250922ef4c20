import { connect } from 'node:net';
import type { VisitsReport } from './protocol.ts';

const VISIT_TIMEOUT_MS = 5000;

/** Short sessions, one after the other at an even pace: each asks once, hears the answer, and ends. Some find no way while a fault lasts. */
export class Visits {
  readonly #address: { readonly host: string; readonly port: number };
  readonly #timer: NodeJS.Timeout;
  readonly #open = new Set<Promise<void>>();
  #made = 0;
  #served = 0;

  constructor(address: { readonly host: string; readonly port: number }, perSecond: number) {
    this.#address = address;
    this.#timer = setInterval(() => this.#begin(), 1000 / perSecond);
  }

  /** Begins no more, and waits for the end of those that are open. */
  async end(): Promise<VisitsReport> {
    clearInterval(this.#timer);
    await Promise.all(this.#open);
    return { made: this.#made, served: this.#served };
  }

  #begin(): void {
    this.#made += 1;
    const visit = this.#visit().finally(() => this.#open.delete(visit));
    this.#open.add(visit);
  }

  #visit(): Promise<void> {
    return new Promise((resolve) => {
      const socket = connect(this.#address, () => socket.write('1\n'));
      const timer = setTimeout(() => socket.destroy(), VISIT_TIMEOUT_MS);
      socket.once('data', () => {
        socket.end().once('end', () => {
          this.#served += 1;
        });
      });
      socket.on('error', () => socket.destroy());
      socket.on('close', () => {
        clearTimeout(timer);
        resolve();
      });
    });
  }
}
