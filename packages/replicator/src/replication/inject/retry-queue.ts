import { FlowKeyProbe } from '@raftwall/flow-table';
import { Alarm } from '../../base/tasks.ts';
import { RowFlag } from '../flows/row-flags.ts';
import type { GroupContext } from '../group-context.ts';

const retryMs = 200;
/**
 * Enough tries to outlast the usual obstacles. By then the active node has decided which of two conflicting flows stays, and an unanswered
 * handshake is too old to keep its NAT port.
 */
const triesMax = 8;
const rowsMax = 4_096;

type Context = Pick<GroupContext, 'clock' | 'table'>;

/**
 * The rows (committed flows of the table) that could not be written to the kernel, because one of their tuples is taken by another kernel
 * entry or by a flow that is not committed yet. They are retried every `retryMs`. Beyond `triesMax` or `rowsMax` they are left to a resync.
 */
export class RetryQueue {
  /** The log index just before the oldest commit whose row waits here. The kernel counts as in sync only up to this index. */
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
