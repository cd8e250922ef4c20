import type { NodeContext } from '../dependencies.ts';
import { countBy } from '../metrics.ts';
import type { ReadinessSink, TrackValue } from '../ports.ts';

/** Keeps a track file at the wanted value and its age fresh. A write that fails is repeated at each renewal; the sink reports the problem. */
export class TrackFileWriter {
  readonly #sink: ReadinessSink;
  readonly #context: Pick<NodeContext, 'counters'>;
  #wanted: TrackValue | null = null;
  #isBroken = false;

  constructor(sink: ReadinessSink, context: Pick<NodeContext, 'counters'>) {
    this.#sink = sink;
    this.#context = context;
  }

  set(value: TrackValue): void {
    this.#wanted = value;
    this.#attempt(() => this.#sink.set(value));
  }

  /** keepalived takes the file's age as proof that the daemon runs. */
  renew(): void {
    if (this.#wanted === null) return;
    const isWrong = this.#isBroken || this.#sink.value !== this.#wanted;
    if (isWrong) this.set(this.#wanted);
    else this.#attempt(() => this.#sink.renew());
  }

  #attempt(action: () => void): void {
    try {
      action();
      this.#isBroken = false;
    } catch {
      countBy(this.#context.counters.retries, 'trackFile');
      this.#isBroken = true;
    }
  }
}
