import { reseedKeyHashes } from '@raftwall/flow-table/internal';
import { Random, SimClock } from 'raft-ts/testing';
import type { Exemption, Exemptions } from './exemptions.ts';

/** A broken invariant. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/** Receives what happens, one line at a time. */
type Trace = (atMs: number, source: string, text: string) => void;

const pollMs = 100;

/** Virtual time, randomness and the trace of one run. Every promise that an event settles runs before the next event. */
export class World {
  readonly clock = new SimClock();
  readonly random: Random;
  /** For ids and hash seeds, so that one more id does not change the rest of a run. */
  readonly entropy: Random;
  /** null when nobody reads it, so that callers can skip building the text. */
  readonly trace: ((source: string, text: string) => void) | null;
  /** Rare things that happened in this run. */
  readonly coverage = new Set<string>();
  /** Of the data that the members have sent. Equal traces then mean equal ids too. */
  checksum = 0;
  #failure: unknown = null;
  /** Work that waits for turns of the real event loop. Virtual time stops meanwhile. */
  #realWork = 0;

  /** It seeds the thread's hashes, so a thread has one world at a time. */
  constructor(seed: number, trace: Trace | null = null) {
    this.random = new Random(seed);
    this.entropy = new Random(~seed);
    reseedKeyHashes(() => this.entropy.integer(0, 2 ** 32 - 1));
    this.trace = trace && ((source, text) => trace(this.nowMs, source, text));
  }

  get nowMs(): number {
    return this.clock.nowMs();
  }

  /** Ends the run after the current event. Throwing would let the code under test catch it. */
  fail(error: unknown): void {
    this.#failure ??= typeof error === 'string' ? new Violation(error) : error;
  }

  /** An invariant is broken. The run fails, unless an exemption applies. */
  violate(text: string, unless: Exemptions): void {
    const name = (Object.keys(unless) as Exemption[]).find((it) => unless[it]);
    if (name === undefined) this.fail(text);
    else this.exempt(text, name);
  }

  exempt(text: string, name: Exemption): void {
    this.coverage.add(name);
    this.trace?.('exemption', `${text} (${name})`);
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimer(delayMs, resolve));
  }

  /** Resolves with whether the condition held within `timeoutMs`. */
  async until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    const deadlineMs = this.nowMs + timeoutMs;
    while (!condition()) {
      if (this.nowMs >= deadlineMs) return false;
      await this.sleep(pollMs);
    }
    return true;
  }

  /** For work that uses `setImmediate`, and no timer. */
  async inRealTime<T>(work: Promise<T>): Promise<T> {
    this.#realWork += 1;
    try {
      return await work;
    } finally {
      this.#realWork -= 1;
    }
  }

  /** Runs events until the script ends. @throws {Error} The first violation, or an exception that nobody caught. */
  async run(script: () => Promise<void>): Promise<void> {
    // It is reported late, and is the likely cause of any violation.
    const fail = (error: unknown): void => {
      this.#failure = error;
    };
    let isDone = false;
    process.on('unhandledRejection', fail);
    script().then(
      () => {
        isDone = true;
      },
      (error) => this.fail(error),
    );
    await this.#play(() => isDone || this.#failure !== null);
    // Node.js reports unhandled rejections only now.
    await new Promise(setImmediate);
    process.off('unhandledRejection', fail);
    this.trace?.('site', `checksum of the messages: ${this.checksum}`);
    if (this.#failure !== null) throw this.#failure;
  }

  #play(isOver: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      // A tick that a microtask asks for runs when no microtask is left.
      const settled = Promise.resolve();
      const afterMicrotasks = (): void => process.nextTick(turn);
      const turn = (): void => {
        if (isOver()) resolve();
        else if (this.#realWork > 0) setImmediate(turn);
        else {
          this.#step();
          void settled.then(afterMicrotasks);
        }
      };
      void settled.then(afterMicrotasks);
    });
  }

  #step(): void {
    try {
      if (!this.clock.step()) this.fail('the script waits, and no event is left');
    } catch (error) {
      this.fail(error);
    }
  }
}
