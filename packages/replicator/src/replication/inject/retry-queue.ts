import { FlowKeyProbe } from '@raftwall/flow-table';
import { Alarm } from '../../base/tasks.ts';
import { RowFlag } from '../flows/row-flags.ts';
import type { GroupContext } from '../group-context.ts';

const retryMs = 200;
/** After this many tries, the active node has decided a conflict, and an unanswered handshake no longer keeps its NAT port. */
const triesMax = 8;
const rowsMax = 4_096;

type Context = Pick<GroupContext, 'clock' | 'table'>;

/**
 * The rows that could not be written, because another kernel entry or a pending record has one of their tuples. They are retried every
 * `retryMs`. Beyond `triesMax` or `rowsMax` they are left to a resync.
 */
export class RetryQueue {
  /** The log index just before the oldest waiting row. The kernel counts as in sync only up to there. */
  index = Number.POSITIVE_INFINITY;
  readonly #context: Context;
  readonly #rows = new Map<string, { key: FlowKeyProbe; index: number; tries: number }>();
  readonly #alarm: Alarm;

  /** @param onChecked called after each round of retries, which may have changed `index` */
  constructor(context: Context, enqueue: (slot: number) => void, onChecked: () => void) {
    this.#context = context;
    this.#alarm = new Alarm(context.clock, () => {
      this.#retry(enqueue);
      onChecked();
    });
  }

  add(slot: number): void {
    const { table, clock } = this.#context;
    if (this.#rows.size >= rowsMax) return;
    const [key, index] = [table.readProbe(slot, new FlowKeyProbe()), table.localIndex(slot) - 1];
    if (this.#rows.has(key.text())) return;
    this.#rows.set(key.text(), { key, index, tries: 0 });
    this.index = Math.min(this.index, index);
    this.#alarm.set(clock.nowMs() + retryMs);
  }

  clear(): void {
    this.#rows.clear();
    this.index = Number.POSITIVE_INFINITY;
  }

  #retry(enqueue: (slot: number) => void): void {
    const { table, clock } = this.#context;
    this.index = Number.POSITIVE_INFINITY;
    for (const [name, row] of this.#rows) {
      const slot = table.findProbe(row.key);
      if (slot < 0 || table.localFlags(slot) & RowFlag.inKernel || ++row.tries > triesMax)
        this.#rows.delete(name);
      else {
        this.index = Math.min(this.index, row.index);
        this.#alarm.set(clock.nowMs() + retryMs);
        enqueue(slot);
      }
    }
  }
}
