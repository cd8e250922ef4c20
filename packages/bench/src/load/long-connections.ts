/** Flows and the times of their events in a step, in the order of the times. */
interface Timed {
  readonly flows: readonly number[];
  readonly timesMs: readonly number[];
}

/** 1 to 10 s, evenly on a logarithmic scale. */
function randomLifetimeMs(): number {
  return 1_000 * 10 ** Math.random();
}

/** The connections that outlast a step. They do not age between steps, so no closes pile up there. */
export class LongConnections {
  readonly #lifetimeMs: () => number;
  #open: { readonly flow: number; closeMs: number }[] = [];

  constructor(lifetimeMs: () => number = randomLifetimeMs) {
    this.#lifetimeMs = lifetimeMs;
  }

  /** Adds the connections that open during the next step. @returns those that close during it */
  advance({ flows, timesMs }: Timed, stepMs: number): Timed {
    for (const [at, flow] of flows.entries())
      this.#open.push({ flow, closeMs: timesMs[at]! + this.#lifetimeMs() });
    const due = this.#open
      .filter(({ closeMs }) => closeMs < stepMs)
      .sort((left, right) => left.closeMs - right.closeMs);
    this.#open = this.#open.filter(({ closeMs }) => closeMs >= stepMs);
    for (const it of this.#open) it.closeMs -= stepMs;
    return { flows: due.map(({ flow }) => flow), timesMs: due.map(({ closeMs }) => closeMs) };
  }
}
