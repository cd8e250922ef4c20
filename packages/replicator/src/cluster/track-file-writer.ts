import type { NodeContext } from '../dependencies.ts';
import { countBy } from '../metrics.ts';
import type { ReadinessSink, TrackValue } from '../ports.ts';

/** Keeps a track file at the wanted value and its age fresh. A write that fails is logged once, and repeated at each renewal. */
export class TrackFileWriter {
  readonly #sink: ReadinessSink;
  readonly #context: Pick<NodeContext, 'logger' | 'counters'>;
  #wanted: TrackValue | null = null;
  #isBroken = false;

  constructor(sink: ReadinessSink, context: Pick<NodeContext, 'logger' | 'counters'>) {
    this.#sink = sink;
    this.#context = context;
  }

  set(value: TrackValue): void {
    this.#wanted = value;
    if (!this.#attempt(`set to ${value}`, () => this.#sink.set(value)) || !this.#isBroken) return;
    this.#isBroken = false;
    this.#context.logger.info({}, 'the track file can be written again');
  }

  /** keepalived takes the file's age as proof that the daemon runs. */
  renew(): void {
    if (this.#wanted === null) return;
    const isWrong = this.#isBroken || this.#sink.value !== this.#wanted;
    if (isWrong) this.set(this.#wanted);
    else this.#attempt('renewed', () => this.#sink.renew());
  }

  #attempt(what: string, action: () => void): boolean {
    const { counters, logger } = this.#context;
    try {
      action();
      return true;
    } catch (error) {
      countBy(counters.retries, 'trackFile');
      if (!this.#isBroken) logger.error({ err: error }, `the track file cannot be ${what}`);
      this.#isBroken = true;
      return false;
    }
  }
}
