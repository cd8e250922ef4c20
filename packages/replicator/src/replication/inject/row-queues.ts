import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { countBy } from '../../base/metrics.ts';
import { Errno, type InjectionMode } from '../../base/ports.ts';
import { noteFactor } from '../data-thread/messages/channel.ts';
import { WriteResult } from '../data-thread/messages/peer-message.ts';
import { RecordReader, RecordWriter } from '../data-thread/messages/record-list.ts';
import { Reason, RowNote } from '../data-thread/planner/plan-facts.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { KeyQueue } from '../flows/key-queue.ts';
import { noteAbsent, noteDequeued, noteEnded, noteWritten, RowFlag } from '../flows/row-flags.ts';
import type { GroupContext } from '../group-context.ts';
import type { RetryQueue } from './retry-queue.ts';

export interface InjectContext
  extends Pick<
    GroupContext,
    | 'appliedIndex'
    | 'counters'
    | 'dataThread'
    | 'domain'
    | 'errnoName'
    | 'isForwarding'
    | 'options'
    | 'revoked'
    | 'room'
    | 'steering'
    | 'table'
  > {
  readonly retries: RetryQueue;
  readonly mode: () => InjectionMode;
  /**
   * Sends a page of flows to the planner, the part of the data thread that writes the kernel. The page is emptied at once, and can be
   * reused.
   */
  readonly write: (page: RecordWriter) => Promise<Int32Array>;
}

const { inKernel, destroyedHere, queued } = RowFlag;
const [page, reader] = [new RecordWriter(), new RecordReader()];
const [key, row] = [new FlowKeyProbe(), new FlowRecord()];

/**
 * The keys of the rows (committed flows of the table) that wait to be sent to the planner, all for the same `Reason`. A row is read only
 * when it is sent, so ten changes cause one write.
 */
export class RowQueue extends KeyQueue {
  readonly #reason: number;
  readonly #context: InjectContext;

  constructor(context: InjectContext, reason: number) {
    super(context.options.applier.queueBytesMax);
    this.#reason = reason;
    this.#context = context;
  }

  drop(): void {
    while (this.count > 0) this.#next();
  }

  async sendPage(rows: number): Promise<void> {
    const { table, domain, revoked, appliedIndex, mode, write } = this.#context;
    const [sent, index, nowMs] = [new KeyQueue(Infinity), appliedIndex(), table.nowMs()];
    for (let left = Math.min(rows, this.count); left > 0; left -= 1) {
      const slot = this.#next();
      if (slot < 0) continue;
      const flags = table.localFlags(slot);
      const reason =
        this.#reason === Reason.changed && !(flags & inKernel) ? Reason.missing : this.#reason;
      table.read(slot, row, nowMs);
      if (!domain.contains(row) || (mode() === 'addOnly' && masterSkips(row, reason, flags)))
        continue;
      if (mode() === 'standby' ? revoked.hasRow(slot) : revoked.has(row)) continue;
      page.add(row, reason + noteFactor * this.#notesOf(slot), table.generation(slot));
      sent.push(key);
    }
    if (sent.count === 0) return;
    for (const result of await write(page)) {
      sent.shift(key);
      const slot = table.findProbe(key);
      if (result !== WriteResult.taken) countRefusal(result, this.#context);
      // If a commit has changed the row during the write, the row may be of the tuple's next connection, so the result is ignored. That
      // commit has queued the row again.
      if (this.#reason <= Reason.dumped && slot >= 0 && table.localIndex(slot) <= index)
        this.#onResult(slot, result);
    }
  }

  /** @returns the slot of the next key, or -1 if its row has gone */
  #next(): number {
    const { table } = this.#context;
    this.shift(key);
    const slot = table.findProbe(key);
    if (slot >= 0 && this.#reason === Reason.changed) noteDequeued(table, slot);
    return slot;
  }

  #notesOf(slot: number): number {
    const { table, steering } = this.#context;
    const owner = steering()?.isOwnedElsewhere(row) ? RowNote.ownedElsewhere : 0;
    const rival = table.findRival(slot);
    if (rival < 0) return owner;
    const isNewer = table.localIndex(slot) > table.localIndex(rival);
    return owner | (isNewer ? RowNote.olderRival : RowNote.newerRival);
  }

  #onResult(slot: number, result: number): void {
    const { table, retries, mode } = this.#context;
    if (result === WriteResult.taken) noteWritten(table, slot);
    else noteAbsent(table, slot);
    if (result === WriteResult.later || result === -Errno.eexist) retries.add(slot);
    // The active node's kernel has given the NAT port to another flow of the table. The next resync deletes this row.
    else if (result === WriteResult.replyInUse && mode() === 'active' && table.findRival(slot) >= 0)
      noteEnded(table, slot);
  }
}

/** The flows that wait for the planner to delete their entries. They have no row to read later, so they are stored whole, in packed pages. */
export class EndQueue {
  count = 0;
  /**
   * How many entries without a row were deleted, and whether the planner has put off a delete. A standby's resync resets both fields when
   * it starts.
   */
  deletedExtras = 0;
  hasLeftovers = false;
  readonly #context: InjectContext;
  readonly #sentIn: InjectionMode;
  readonly #last = new RecordWriter();
  #pages: Uint8Array[] = [];
  #bytes = 0;

  /** @param sentIn the only injection mode in which this queue is sent */
  constructor(context: InjectContext, sentIn: InjectionMode) {
    this.#sentIn = sentIn;
    this.#context = context;
  }

  /** @returns false if the queue is full */
  push(flow: FlowFields, reason: number, generation: number): boolean {
    if (this.#bytes >= this.#context.options.applier.queueBytesMax) return false;
    this.#last.add(flow, reason, generation);
    this.count += 1;
    if (this.#last.count >= this.#context.options.applier.batchMessagesMax) this.#endPage();
    return true;
  }

  drop(): void {
    this.#last.reset();
    [this.#pages, this.#bytes, this.count] = [[], 0, 0];
  }

  async sendPage(): Promise<void> {
    if (this.#context.mode() !== this.#sentIn) return;
    if (this.#pages.length === 0) this.#endPage();
    const [bytes, reasons]: [Uint8Array, number[]] = [this.#pages.shift()!, []];
    this.#bytes -= bytes.length;
    for (reader.reset(bytes); reader.next(); this.count -= 1) {
      if (this.#isOvertaken(reader.flow)) continue;
      page.add(reader.flow, reader.tag, reader.value);
      reasons.push(reader.tag);
    }
    if (reasons.length === 0) return;
    for (const [at, result] of (await this.#context.write(page)).entries()) {
      countRefusal(result, this.#context);
      this.hasLeftovers ||= result === WriteResult.later;
      if (result === WriteResult.taken && reasons[at] === Reason.extra) this.deletedExtras += 1;
    }
  }

  /**
   * Whether the queued delete has to be skipped, because the entry with this tuple may belong to a newer row by now. The kernel finds an
   * entry by either of its tuples, so a row in the opposite direction counts too.
   */
  #isOvertaken(flow: FlowFields): boolean {
    const { table } = this.#context;
    const [slot, opposite] = [table.findProbe(key.set(flow)), table.findOpposite(key)];
    // Packets pass this standby, so the old entry stays until the new row's write replaces it in one send. After a separate delete, packets
    // would find no entry for a moment.
    if (slot >= 0 && this.#context.isForwarding()) return true;
    if (slot >= 0 && (table.localFlags(slot) & (queued | inKernel)) !== queued) return true;
    return opposite >= 0 && (table.localFlags(opposite) & inKernel) !== 0;
  }

  #endPage(): void {
    this.#pages.push(this.#last.take());
    this.#bytes += this.#pages.at(-1)!.length;
  }
}

/**
 * Whether a MASTER that is not active yet leaves the row unwritten. A flow that has ended in its kernel must not return. And packets keep a
 * MASTER's entries current, so the only update that it writes is a TCP close.
 */
function masterSkips(flow: FlowFields, reason: number, flags: number): boolean {
  return (flags & destroyedHere) !== 0 || (reason === Reason.changed && !isClosingTcp(flow));
}

function countRefusal(result: number, { counters, room, errnoName }: InjectContext): void {
  if (result === WriteResult.full) {
    counters.noRoom += 1;
    room.refused += 1;
  } else if (result === WriteResult.incomplete) counters.incomplete += 1;
  else if (result < 0) countBy(counters.kernelFailures, errnoName(-result));
  else if (result >= WriteResult.originalInUse) countBy(counters.kernelFailures, 'EEXIST');
}
