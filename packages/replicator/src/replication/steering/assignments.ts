import { assignmentFrame } from './frames.ts';

/** Frames can be lost, and a reload can bring saved owners back. */
const repeatMs = 1_000;

/** Keeps the owners of one kernel up to date. Frames need neither a transaction nor a daemon on that firewall. */
export class Assignments {
  readonly #send: (frame: Buffer) => void;
  #sent: readonly number[] = [];
  #repeatAtMs = 0;

  constructor(send: (frame: Buffer) => void) {
    this.#send = send;
  }

  /** The kernel may have other owners. */
  reset(): void {
    this.#sent = [];
  }

  update(cookie: string, owners: readonly number[], nowMs: number): void {
    if (nowMs >= this.#repeatAtMs) [this.#sent, this.#repeatAtMs] = [[], nowMs + repeatMs];
    for (const [bucket, slot] of owners.entries()) {
      if (this.#sent[bucket] !== slot) this.#send(assignmentFrame(cookie, bucket, slot));
    }
    this.#sent = owners;
  }
}
