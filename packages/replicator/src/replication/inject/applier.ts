import {
  type ExpectationFields,
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
} from '@raftwall/flow-table';
import { invariant } from '../../base/invariant.ts';
import { countBy } from '../../base/metrics.ts';
import type { InjectionMode } from '../../base/ports.ts';
import type { RecordWriter } from '../data-thread/messages/record-list.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { noteQueued, noteStillOpen, RowFlag } from '../flows/row-flags.ts';
import type { GroupContext } from '../group-context.ts';
import { EntryTimeouts } from '../kernel/entry-timeouts.ts';
import { ExpectationInjector } from './expectation-injector.ts';
import { RetryQueue } from './retry-queue.ts';
import { EndQueue, RowQueue } from './row-queues.ts';

/**
 * A finding is a reason other than a commit to send a row (a committed flow of the table) to the planner, which writes the kernel. Most
 * come from a resync. The names are those of `Reason`.
 */
type Finding = 'dumped' | 'movedHere' | 'expiring' | 'movedAway';

/** After this many rows of one finding, the waiting changes from the log get their turn, so that a large resync does not delay them. */
const findingsPerTurn = 5_000;

type Context = Pick<
  GroupContext,
  | 'admission'
  | 'appliedIndex'
  | 'clock'
  | 'counters'
  | 'dataThread'
  | 'dispatch'
  | 'domain'
  | 'errnoName'
  | 'isForwarding'
  | 'options'
  | 'requestResync'
  | 'revoked'
  | 'room'
  | 'steering'
  | 'table'
>;

/**
 * Queues the rows that have to be written to this kernel, and sends them in order to the planner in the data thread, which chooses the
 * netlink commands. It also tracks the log index up to which the kernel is in sync.
 */
export class Applier {
  readonly timeouts: EntryTimeouts;
  readonly expectations: ExpectationInjector;
  readonly writesKernel: boolean;
  /**
   * The flows to delete from this kernel. They are sent to the planner only while this node is a standby, and are discarded when the node
   * becomes active.
   */
  readonly ends: EndQueue;
  /**
   * Counts the rows that were queued while this node was not active. Their entries get longer timeouts than normal, so a change of this
   * count shows the resync that it has timeouts to reset.
   */
  enqueued = 0;
  /** This kernel may lack rows that are not queued. While this is set, empty queues do not show that the kernel is in sync. */
  isBehind = false;
  readonly #context: Context;
  /** The flows that an operator has deleted. Unlike `ends`, they are sent while this node is MASTER and not active yet. */
  readonly #revokedEnds: EndQueue;
  readonly #retries: RetryQueue;
  readonly #changed: RowQueue;
  /** The changed rows of related flows. They are sent last, because the kernel refuses a related flow until it has the master flow. */
  readonly #related: RowQueue;
  readonly #findings: Record<Finding, RowQueue>;
  readonly #probe = new FlowKeyProbe();
  #mode: InjectionMode = 'blocked';
  #modeChanges = 0;
  #isRunning = false;
  #waiters: (() => void)[] = [];
  #appliedIndex = 0;
  #kernelIndex = 0;
  /** When the oldest change was queued: among the changes that still wait, and among those that are being sent. */
  #queuedAtMs = Number.POSITIVE_INFINITY;
  #sentQueuedAtMs = Number.POSITIVE_INFINITY;

  constructor(context: Context) {
    const mode = (): InjectionMode => this.#mode;
    const write = (page: RecordWriter): Promise<Int32Array> =>
      context.dataThread.write(page, this.timeouts.outageSeconds);
    this.#context = context;
    this.writesKernel = context.options.applier.writesKernel;
    this.timeouts = new EntryTimeouts(context.options.applier, (flow) =>
      context.admission.isSync(flow),
    );
    this.#retries = new RetryQueue(context, this.enqueue.bind(this), () => this.#checkIdle());
    const shared = { ...context, mode, write, retries: this.#retries };
    const queue = (reason: number): RowQueue => new RowQueue(shared, reason);
    this.expectations = new ExpectationInjector(shared);
    this.ends = new EndQueue(shared, 'standby');
    this.#revokedEnds = new EndQueue(shared, 'addOnly');
    this.#changed = queue(Reason.changed);
    this.#related = queue(Reason.changed);
    this.#findings = {
      movedAway: queue(Reason.movedAway),
      dumped: queue(Reason.dumped),
      movedHere: queue(Reason.movedHere),
      expiring: queue(Reason.expiring),
    };
  }

  get mode(): InjectionMode {
    return this.#mode;
  }

  /** The side that a resync takes as authoritative; null while neither may be repaired. */
  get truth(): 'kernel' | 'table' | null {
    if (this.#mode === 'active') return 'kernel';
    return this.#mode === 'standby' ? 'table' : null;
  }

  /** The number of queued rows, deletes and expectations that have not been sent to the planner yet. */
  get queued(): number {
    return Object.values(this.#findings).reduce((sum, { count }) => sum + count, this.#changes);
  }

  /** When the oldest change of the table that is not yet written to this standby's kernel was queued. Infinite if there is none. */
  get waitingSinceMs(): number {
    if (this.#mode !== 'standby') return Number.POSITIVE_INFINITY;
    return Math.min(this.#queuedAtMs, this.#sentQueuedAtMs);
  }

  get #changes(): number {
    const rows = this.#changed.count + this.#related.count;
    return rows + (this.#dueEnds?.count ?? 0) + this.expectations.count;
  }

  get #dueEnds(): EndQueue | null {
    if (this.#mode === 'addOnly') return this.#revokedEnds;
    return this.#mode === 'standby' ? this.ends : null;
  }

  /** The log index with which this kernel is in sync. */
  get kernelIndex(): number {
    return this.#mode === 'active' ? this.#appliedIndex : this.#kernelIndex;
  }

  /**
   * Returns a function that checks whether the mode has stayed the same since this call. A change and a change back count as a change,
   * because a snapshot may have replaced the table meanwhile.
   */
  watchMode(): () => boolean {
    const changes = this.#modeChanges;
    return () => changes === this.#modeChanges;
  }

  setMode(mode: InjectionMode): void {
    if (this.#mode === mode) return;
    // A new standby's kernel needs a resync. In the mode `addOnly`, that of a MASTER that is not active yet, the kernel is in sync only if
    // it was in sync in the previous mode.
    const wasInSync = this.#mode === 'active' || (this.#mode === 'standby' && !this.isBehind);
    this.isBehind = mode === 'standby' || (mode === 'addOnly' && !wasInSync);
    this.#mode = mode;
    this.#modeChanges += 1;
    this.expectations.clear();
    this.#retries.clear();
    if (mode !== 'addOnly') this.#revokedEnds.drop();
    if (mode === 'active') this.ends.drop();
    if (mode === 'standby' || mode === 'addOnly') this.#run();
    else this.#dropRows();
  }

  /** A snapshot replaces the table. */
  reset(): void {
    this.#kernelIndex = 0;
  }

  /** Every row that this kernel lacked has been queued, by a resync or by a new MASTER's `Promotion`. */
  confirmInSync(): void {
    this.isBehind = false;
    this.#checkIdle();
  }

  /** Everything up to `index` is applied to the table, and its changes are queued. */
  setAppliedIndex(index: number): void {
    invariant(index >= this.#appliedIndex, 'the log is applied in its order');
    this.#appliedIndex = index;
    this.#checkIdle();
  }

  /** The row has changed, or the kernel lacks it. */
  enqueue(slot: number): void {
    if (this.#mode !== 'standby' && this.#mode !== 'addOnly') return;
    this.enqueued += 1;
    this.#enqueue(slot);
  }

  /** The kernel has lost a flow that is not over. Unlike `enqueue`, this also works on the active node. */
  restore(slot: number): void {
    noteStillOpen(this.#context.table, slot);
    if (this.#mode !== 'blocked') this.#enqueue(slot);
  }

  note(finding: Finding, slot: number): void {
    if (finding !== 'movedAway' || this.#context.options.applier.excusesWindows)
      this.#push(this.#findings[finding], slot);
  }

  /** Queues the delete of a flow that has no row in the table. @param reason from `Reason.closed` to `Reason.extra` */
  end(flow: FlowFields, reason: number, generation = 0): void {
    if (this.#mode === 'active' || !this.writesKernel) return;
    const isQueued = this.ends.push(flow, reason, generation);
    if (this.#mode === 'standby') this.#onPushed(isQueued);
  }

  /**
   * An operator has deleted the flow on another firewall. Unlike other deletes, this one is also carried out on a MASTER that is not active
   * yet. While injection is `blocked`, as at startup, the delete is queued in case this node turns out to be MASTER.
   */
  revoke(flow: FlowFields, generation: number): void {
    if (this.#mode === 'active' || this.#mode === 'standby' || !this.writesKernel) return;
    const isQueued = this.#revokedEnds.push(flow, Reason.revoked, generation);
    if (this.#mode === 'addOnly') this.#onPushed(isQueued);
  }

  expectationChanged(expectation: ExpectationFields, change: 'expected' | 'gone'): void {
    if (change === 'expected') this.expectations.made(expectation);
    else this.expectations.gone(expectation);
    if (this.expectations.count > 0) this.#run();
  }

  /** Resolves when the planner has decided about all that was queued before the call. */
  drained(): Promise<void> {
    return this.#isRunning
      ? new Promise((resolve) => this.#waiters.push(resolve))
      : Promise.resolve();
  }

  #enqueue(slot: number): void {
    const { table } = this.#context;
    if (table.localFlags(slot) & RowFlag.queued) return;
    const queue = table.attributes(slot) & FlowAttribute.master ? this.#related : this.#changed;
    if (this.#push(queue, slot)) noteQueued(table, slot);
  }

  #push(queue: RowQueue, slot: number): boolean {
    return (
      this.writesKernel &&
      this.#onPushed(queue.push(this.#context.table.readProbe(slot, this.#probe)))
    );
  }

  #onPushed(isQueued: boolean): boolean {
    if (isQueued) this.#run();
    else {
      this.#context.counters.applierDropped += 1;
      this.#context.requestResync('applier queue full');
    }
    return isQueued;
  }

  #dropRows(): void {
    for (const queue of [this.#changed, this.#related, ...Object.values(this.#findings)])
      queue.drop();
  }

  #checkIdle(): void {
    if (!this.#isRunning && this.#advanceTo(this.#appliedIndex))
      this.#context.dispatch({ kind: 'poll' });
  }

  /** The changes up to this index are written. @returns whether the kernel's index has moved */
  #advanceTo(index: number): boolean {
    const reached = Math.min(index, this.#retries.index);
    const isBlocked = this.#mode === 'blocked' && this.#context.table.size > 0;
    if (this.isBehind || isBlocked || reached <= this.#kernelIndex) return false;
    this.#kernelIndex = reached;
    return true;
  }

  #run(): void {
    if (this.#queuedAtMs === Number.POSITIVE_INFINITY && this.#changes > 0)
      this.#queuedAtMs = this.#context.clock.nowMs();
    if (this.#isRunning) return;
    this.#isRunning = true;
    // Start in a microtask, so that the rest of the commit is queued first, and the data thread learns of the commit before it gets the
    // commit's rows.
    void Promise.resolve().then(async () => {
      while (this.queued > 0 || this.#waiters.length > 0) {
        const waiters = this.#waiters.splice(0);
        await this.#runPass().catch((error) => this.#onSendFailed(error));
        for (const resolve of waiters) resolve();
        this.#context.dispatch({ kind: 'poll' });
      }
      this.#isRunning = false;
      // A change of the mode may have dropped the queues.
      this.#queuedAtMs = Number.POSITIVE_INFINITY;
      this.#checkIdle();
    });
  }

  /**
   * Sends the findings that are queued now, and no later ones, so that a pass ends under load too. A resync may queue a million, so they
   * are sent in portions, alternating with the changes from the log.
   */
  async #runPass(): Promise<void> {
    const left = new Map(Object.values(this.#findings).map((queue) => [queue, queue.count]));
    const sendFindings = async (queue: RowQueue): Promise<void> => {
      const count = Math.min(left.get(queue)!, findingsPerTurn);
      left.set(queue, left.get(queue)! - count);
      if (count > 0) await this.#send(queue, count);
    };
    const { movedAway, dumped, movedHere, expiring } = this.#findings;
    do {
      // `movedAway` comes first. It sets `be_liberal` on entries whose packets now pass another firewall. Until then, their stale TCP
      // windows make this kernel drop any packet that returns here.
      await sendFindings(movedAway);
      await this.#sendChanges();
      for (const queue of [dumped, movedHere, expiring]) await sendFindings(queue);
    } while ([...left.values()].some((count) => count > 0));
  }

  /** Sends the changes that are queued now, in this order: deletes, flows, expectations, related flows. */
  async #sendChanges(): Promise<void> {
    const [index, sendExpectations] = [this.#appliedIndex, this.expectations.take()];
    const ends = this.#dueEnds;
    const [changed, related] = [this.#changed.count, this.#related.count];
    this.#sentQueuedAtMs = this.#queuedAtMs;
    this.#queuedAtMs = Number.POSITIVE_INFINITY;
    try {
      if (ends !== null) await this.#send(ends, ends.count);
      if (changed > 0) await this.#send(this.#changed, changed);
      await sendExpectations();
      if (related > 0) await this.#send(this.#related, related);
    } finally {
      this.#sentQueuedAtMs = Number.POSITIVE_INFINITY;
    }
    this.#advanceTo(index);
  }

  /** Sends `count` flows of the queue in pages. Several pages are in flight, so the next is filled while the kernel works on earlier ones. */
  async #send(queue: RowQueue | EndQueue, count: number): Promise<void> {
    const { batchMessagesMax, batchesInFlightMax } = this.#context.options.applier;
    let left = count;
    const sendPages = async (): Promise<void> => {
      while (left > 0) {
        left -= batchMessagesMax;
        await queue.sendPage(batchMessagesMax + Math.min(0, left));
      }
    };
    await Promise.all(Array.from({ length: batchesInFlightMax }, sendPages));
  }

  /** A send has failed, so it is unknown which rows the kernel has taken. A resync has to find out. */
  #onSendFailed(error: unknown): void {
    this.isBehind = true;
    this.#modeChanges += 1;
    this.#dropRows();
    countBy(this.#context.counters.kernelFailures, 'send');
    this.#context.requestResync(`sending to the kernel failed: ${String(error)}`);
  }
}
