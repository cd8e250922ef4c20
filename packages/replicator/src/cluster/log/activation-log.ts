import type { RefusedReason } from '../../base/ports.ts';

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
  /** Replaces the cause's own sentence. Releases before 0.5.0 did not store this and the next. */
  readonly text?: string | undefined;
  readonly outageMs?: number | undefined;
}

type TakeoverRow = readonly [
  from: string,
  atMs: number,
  durationMs: number,
  cause: string,
  detail?: string,
  text?: string,
  outageMs?: number,
];

/** The body of the notice. @param index of the activation */
export function encodeTakeover(index: number, takeover: Takeover): Uint8Array {
  return Buffer.from(JSON.stringify([index, ...rowOf(takeover)]));
}

function rowOf(takeover: Takeover): TakeoverRow {
  const { from, atMs, durationMs, cause, detail = '', text = '', outageMs = 0 } = takeover;
  const first = [from, atMs, durationMs, cause] as const;
  if (text || outageMs) return [...first, detail, text, outageMs];
  return detail ? [...first, detail] : first;
}

function takeoverOf([
  from,
  atMs,
  durationMs,
  cause,
  detail,
  text,
  outageMs,
]: TakeoverRow): Takeover {
  const takeover = { from, atMs, durationMs, cause };
  return {
    ...takeover,
    ...(detail && { detail }),
    ...(text && { text }),
    ...(outageMs && { outageMs }),
  };
}

/** null if it is malformed. Further fields of a newer release are skipped. */
function decodeTakeover(body: Uint8Array): { index: number; takeover: Takeover } | null {
  const isCount = (it: number): boolean => Number.isInteger(it) && it >= 0 && it < 1e15;
  const fits = (it: unknown, pattern: RegExp): boolean =>
    typeof it === 'string' && pattern.test(it);
  try {
    const [index, ...row] = JSON.parse(Buffer.from(body).toString()) as [number, ...TakeoverRow];
    const [from, atMs, durationMs, cause, detail = '', text = '', outageMs = 0] = row;
    const isValid =
      [index, atMs, durationMs, outageMs].every(isCount) &&
      fits(from, /^[\w.-]{0,63}$/) &&
      fits(cause, /^[a-z-]{1,32}$/) &&
      [detail, text].every((it) => fits(it, /^\P{Cc}{0,500}$/u));
    return isValid ? { index, takeover: takeoverOf(row) } : null;
  } catch {
    return null;
  }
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

  /** The newest last. It is the same array until it changes. */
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
    this.#decided = [...this.#decided, activation].slice(-activationsKept);
  }

  /** Applies a notice. One that is malformed, or for an activation that is no longer kept, changes nothing. */
  noteTakeover(body: Uint8Array): void {
    const notice = decodeTakeover(body);
    if (notice === null) return;
    this.#decided = this.#decided.map((it) =>
      it.index === notice.index ? { ...it, ...notice } : it,
    );
  }

  replaceWith(decided: readonly DecidedActivation[]): void {
    this.#decided = [...decided];
  }

  encode(): readonly unknown[] {
    return this.#decided.map(({ index, group, node, epoch, refusedReason, takeover }) => [
      ...[index, group, node, epoch, refusedReason],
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
