import type { RefusedReason } from '../ports.ts';

/** The topic of the notice in which a new active node records its `Takeover`. */
export const takeoverTopic = 'takeover';

/** How a node took over, as it recorded afterwards. */
export interface Takeover {
  /** Empty for the first active node. */
  readonly from: string;
  readonly atMs: number;
  /** 0 if it could not be measured. */
  readonly durationMs: number;
  readonly cause: string;
  /** Sentences that follow the cause's own. */
  readonly detail?: string | undefined;
}

type TakeoverRow = readonly [
  from: string,
  atMs: number,
  durationMs: number,
  cause: string,
  detail?: string,
];

/** The body of the notice. @param index of the activation */
export function encodeTakeover(index: number, takeover: Takeover): Uint8Array {
  return Buffer.from(JSON.stringify([index, ...rowOf(takeover)]));
}

function rowOf({ from, atMs, durationMs, cause, detail }: Takeover): TakeoverRow {
  return detail ? [from, atMs, durationMs, cause, detail] : [from, atMs, durationMs, cause];
}

function takeoverOf([from, atMs, durationMs, cause, detail]: TakeoverRow): Takeover {
  return { from, atMs, durationMs, cause, ...(detail && { detail }) };
}

/** An activation and how the log decided it. */
export interface DecidedActivation {
  readonly index: number;
  readonly group: string;
  readonly node: string;
  /** The group's epoch afterwards. */
  readonly epoch: number;
  /** null: it was accepted. */
  readonly refusedReason: RefusedReason | null;
  readonly takeover?: Takeover;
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

  /** Whether the node is the group's last active one, or the one before. A store that was wiped cannot rule that out. */
  mayHaveCarried(group: string, node: string): boolean {
    const accepted = this.#decided.filter((it) => it.group === group && it.refusedReason === null);
    const last = accepted.at(-1)?.node ?? node;
    return last === node || accepted.findLast((it) => it.node !== last)?.node === node;
  }

  note(activation: DecidedActivation): void {
    this.#decided.push(activation);
    if (this.#decided.length > activationsKept) this.#decided.shift();
  }

  /** Applies a notice. One that is malformed, or for an activation that is no longer kept, changes nothing. */
  noteTakeover(body: Uint8Array): void {
    const fields =
      /^\[(\d{1,15}),"([\w.-]{0,63})",(\d{1,15}),(\d{1,15}),"([a-z-]{1,32})"(?:,"([A-Z\d][\w .,:-]{1,200})")?[,\]]/.exec(
        Buffer.from(body).toString(),
      );
    if (fields === null) return;
    const [, index, from = '', atMs, durationMs, cause = '', detail = ''] = fields;
    const takeover = takeoverOf([from, Number(atMs), Number(durationMs), cause, detail]);
    this.#decided = this.#decided.map((it) =>
      it.index === Number(index) ? { ...it, takeover } : it,
    );
  }

  replaceWith(decided: readonly DecidedActivation[]): void {
    this.#decided = [...decided];
  }

  encode(): readonly unknown[] {
    return this.#decided.map(({ index, group, node, epoch, refusedReason, takeover }) => [
      ...[index, group, node, epoch, refusedReason],
      // Release 0.1.0 ignores it.
      ...(takeover === undefined ? [] : [rowOf(takeover)]),
    ]);
  }

  /** @param rows what `encode` gave */
  decode(
    rows: readonly [number, string, string, number, RefusedReason | null, TakeoverRow?][],
  ): void {
    this.#decided = rows.map(([index, group, node, epoch, refusedReason, takeover]) => {
      const activation = { index, group, node, epoch, refusedReason };
      return takeover === undefined
        ? activation
        : { ...activation, takeover: takeoverOf(takeover) };
    });
  }
}
