import type { FlowTable } from '@raftwall/flow-table';
import type { Clock, Rest } from './ports.ts';

const pageRows = 256;

/** What a long piece of work may take of one turn of the loop: others are served between two slices. */
export class TimeSlice {
  readonly #lengthMs: number;
  readonly #clock: Pick<Clock, 'nowMs' | 'defer'>;
  readonly rest: Rest | undefined;
  #startMs: number;

  constructor(lengthMs: number, clock: Pick<Clock, 'nowMs' | 'defer'>, rest?: Rest) {
    this.rest = rest;
    this.#lengthMs = lengthMs;
    this.#clock = clock;
    this.#startMs = clock.nowMs();
  }

  /** It is used up: `next` is due. Looks at the clock. */
  get isOver(): boolean {
    return this.#clock.nowMs() - this.#startMs >= this.#lengthMs;
  }

  /** Visits every row. `afterPage` may make it wait. */
  async walk(
    table: FlowTable,
    visit: (slot: number) => void,
    afterPage?: () => void | Promise<void>,
  ): Promise<void> {
    for (let cursor = 0; cursor >= 0; ) {
      cursor = table.forEachPage(cursor, pageRows, visit);
      await afterPage?.();
      if (this.isOver) await this.next();
    }
  }

  /** Begins the next slice after a rest, or in the next turn of the loop. */
  async next(): Promise<void> {
    const clock = this.#clock;
    const nextTurn = (): Promise<void> =>
      new Promise((resolve) => (clock.defer ? clock.defer(resolve) : setImmediate(resolve)));
    await (this.rest?.() ?? nextTurn());
    this.#startMs = this.#clock.nowMs();
  }
}
