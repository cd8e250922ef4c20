import type { RefusedReason } from '../ports.ts';

/** An activation and how the log decided it. */
export interface DecidedActivation {
  readonly index: number;
  readonly group: string;
  readonly node: string;
  /** The group's epoch afterwards. */
  readonly epoch: number;
  /** null: it was accepted. */
  readonly refusedReason: RefusedReason | null;
}

/** All of them are in each checkpoint and snapshot. */
const activationsKept = 100;

/** The newest activations, for people to look at; the same on every member, also on one that was started or added later. */
export class ActivationLog {
  #decided: DecidedActivation[] = [];

  /** The newest last. */
  get decided(): readonly DecidedActivation[] {
    return this.#decided;
  }

  note(activation: DecidedActivation): void {
    this.#decided.push(activation);
    if (this.#decided.length > activationsKept) this.#decided.shift();
  }

  replaceWith(decided: readonly DecidedActivation[]): void {
    this.#decided = [...decided];
  }

  encode(): readonly unknown[] {
    return this.#decided.map((it) => [it.index, it.group, it.node, it.epoch, it.refusedReason]);
  }

  /** @param rows what `encode` gave */
  decode(rows: readonly [number, string, string, number, RefusedReason | null][]): void {
    this.#decided = rows.map(([index, group, node, epoch, refusedReason]) => {
      return { index, group, node, epoch, refusedReason };
    });
  }
}
