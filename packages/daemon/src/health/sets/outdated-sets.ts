import { type Problem, problem } from '@raftwall/replicator';
import type { SetReport } from './set-report.ts';

const shownMs = 86_400_000;
/** A firewall that forwards so soon after the start of its daemon may have done so before. */
const startMs = 1_000;

/** Finds out whether a node that started without a quorum has forwarded with sets that lacked the changes of other firewalls. */
export class OutdatedSets {
  /** `lackedChanges` by set, at the last update. */
  #counts: ReadonlyMap<string, number> = new Map();
  readonly #names = new Set<string>();
  /** Both by the monotonic clock, because the wall clock may not be set yet. */
  #fromMs: number | null = null;
  #untilMs = 0;
  #period = '';
  readonly #startedAtMs = performance.now();

  /** Call it from the start until the kernel has the changes that the others have made before. */
  update(reports: readonly SetReport[], isForwarding: boolean): void {
    const counts = new Map(reports.map((it) => [it.name, it.lackedChanges ?? 0]));
    for (const [name, count] of counts) {
      if (this.#fromMs === null || count <= (this.#counts.get(name) ?? 0)) continue;
      this.#names.add(name);
      this.#untilMs = performance.now();
      const mayBeEarlier = this.#fromMs < this.#startedAtMs + startMs;
      const from = `${timeOf(this.#fromMs - 1_000)}${mayBeEarlier ? ' or earlier' : ''}`;
      this.#period = `From ${from} to ${timeOf(this.#untilMs + 1_000)}`;
    }
    if (isForwarding) this.#fromMs ??= performance.now();
    this.#counts = counts;
  }

  dismiss(): void {
    this.#names.clear();
  }

  problems(node: string): readonly Problem[] {
    if (this.#names.size === 0 || performance.now() > this.#untilMs + shownMs) return [];
    const sets = `${this.#names.size === 1 ? 'set' : 'sets'} ${[...this.#names].join(', ')}`;
    const text = `${this.#period}, ${node} forwarded with an old copy of the ${sets}. A banned host may have opened sessions, which still pass.`;
    return [problem('old-sets-used', node, text)];
  }
}

function timeOf(monotonicMs: number): string {
  const text = new Date(Date.now() - performance.now() + monotonicMs).toISOString();
  return `${text.slice(0, 10)} ${text.slice(11, 19)} UTC`;
}
