import { countBy } from '../../base/metrics.ts';
import type { ReadinessSink, TrackValue } from '../../base/ports.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';

/** Keeps a track file at the wanted value and age. A write that fails is repeated at each renewal; the sink reports the problem. */
export class TrackFileWriter {
  readonly #sink: ReadinessSink;
  readonly #context: Pick<NodeContext, 'counters'>;
  #wanted: TrackValue | null = null;
  #ageMs = 0;
  #isBroken = false;

  constructor(sink: ReadinessSink, context: Pick<NodeContext, 'counters'>) {
    this.#sink = sink;
    this.#context = context;
  }

  set(value: TrackValue, ageMs = 0): void {
    const wasAged = this.#ageMs !== 0;
    const isWritten = value === this.#wanted && value === this.#sink.value && !this.#isBroken;
    this.#wanted = value;
    this.#ageMs = ageMs;
    this.#attempt(() => {
      if (!isWritten) this.#sink.set(value);
      if (wasAged || ageMs !== 0) this.#sink.renew(ageMs);
    });
  }

  /** keepalived takes the file's age as proof that the daemon runs. */
  renew(): void {
    if (this.#wanted === null) return;
    const isWrong = this.#isBroken || this.#sink.value !== this.#wanted;
    if (isWrong) this.set(this.#wanted, this.#ageMs);
    else this.#attempt(() => this.#sink.renew(this.#ageMs));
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
