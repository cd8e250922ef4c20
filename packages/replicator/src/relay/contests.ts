import type { Clock } from '../ports.ts';
import { Alarm } from '../tasks.ts';

/** The commits of earlier connections have arrived by then, and the client repeats its SYN. */
const patienceMs = 1_000;

interface Handshake {
  readonly notedAtMs: number;
}

/**
 * Unanswered handshakes on a standby that keep a commit out of its kernel. The commit may be of the tuple's earlier connection. It may also
 * be of this one, if its next SYN has passed another firewall. Only time shows which.
 */
export class Contests<T extends Handshake> {
  readonly #clock: Clock;
  readonly #alarm: Alarm;
  readonly #open = new Set<T>();

  /** @param decide is called once the handshake is too old for a commit of an earlier connection */
  constructor(clock: Clock, decide: (handshake: T) => void) {
    this.#clock = clock;
    this.#alarm = new Alarm(clock, () => {
      for (const handshake of [...this.#open]) {
        this.#open.delete(handshake);
        if (clock.nowMs() < handshake.notedAtMs + patienceMs) this.add(handshake);
        else decide(handshake);
      }
    });
  }

  add(handshake: T): void {
    this.#open.add(handshake);
    this.#alarm.set(Math.max(this.#clock.nowMs(), handshake.notedAtMs + patienceMs));
  }

  delete(handshake: T): void {
    this.#open.delete(handshake);
  }

  clear(): void {
    this.#open.clear();
  }

  stop(): void {
    this.#alarm.stop();
  }
}
