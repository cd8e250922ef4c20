import { type Compared, evidenceMs } from './findings.ts';

/** A difference counts when it has lasted so long. A reload of the network replaces routes, and routing daemons take their time. */
export const lastingMs = { static: 1_400, dynamic: 5_000 } as const;

interface Mismatch {
  readonly finding: Compared;
  readonly countsAtMs: number;
  readonly seenAtMs: number;
}

/** The paths that this firewall routes worse than another one, by their id. */
export class RouteMismatches {
  readonly #all = new Map<number, Mismatch>();

  /** Those that have lasted. */
  get findings(): Compared[] {
    return [...this.#all.values()].filter(counts).map((it) => it.finding);
  }

  /** A difference is too young to count. */
  get isPending(): boolean {
    return ![...this.#all.values()].every(counts);
  }

  has(id: number): boolean {
    return this.#all.has(id);
  }

  note(id: number, finding: Compared, waitMs: number, nowMs: number): void {
    const countsAtMs = this.#all.get(id)?.countsAtMs ?? nowMs + waitMs;
    this.#all.set(id, { finding, countsAtMs, seenAtMs: nowMs });
  }

  settle(id: number): void {
    this.#all.delete(id);
  }

  expire(nowMs: number): void {
    for (const [id, it] of this.#all) if (nowMs - it.seenAtMs >= evidenceMs) this.#all.delete(id);
  }
}

function counts({ seenAtMs, countsAtMs }: Mismatch): boolean {
  return seenAtMs >= countsAtMs;
}
