export type Decision = 'confirm' | 'cancel';

/** A confirmation that has not reached the log by then has failed. */
const confirmationMs = 30_000;
const keptMax = 16;

/**
 * Orders the confirmation and the cancellation of a change on one firewall: the first to arrive wins.
 * A confirmation must win on all firewalls, and a cancellation on one. Both ask them in the same order.
 */
export class Decisions {
  readonly #made = new Map<string, { readonly decision: Decision; readonly atMs: number }>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** @returns the decision that holds */
  decide(id: string, decision: Decision): Decision {
    const made = this.#made.get(id);
    if (made?.decision === 'cancel') return 'cancel';
    const isConfirming = made !== undefined && this.#nowMs() < made.atMs + confirmationMs;
    if (isConfirming && decision === 'cancel') return 'confirm';
    this.#made.set(id, { decision, atMs: this.#nowMs() });
    if (this.#made.size > keptMax) this.#made.delete(this.#made.keys().next().value!);
    return decision;
  }
}
