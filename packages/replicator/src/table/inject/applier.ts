import {
  type ExpectationFields,
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
} from '@raftwall/flow-table';
import type { Domain } from '../../flows/domain.ts';
import { KeyQueue } from '../../flows/key-queue.ts';
import { SlotFlag } from '../../flows/local-flag.ts';
import { isClosedTcp } from '../../flows/tcp-tracking.ts';
import { countBy, type ReplicatorCounters } from '../../metrics.ts';
import type { ApplierOptions } from '../../options.ts';
import { Hold } from '../../path/hold.ts';
import type { Room } from '../../path/room.ts';
import type { Clock, InjectionMode, NodeKernel } from '../../ports.ts';
import type { CollisionsDependencies } from './collisions.ts';
import { DeferredRows } from './deferred-rows.ts';
import { ExpectationInjector } from './expectation-injector.ts';
import type { InjectedTable } from './injector.ts';
import { InjectorPool } from './injector-pool.ts';
import { OutlivedEntries } from './outlived-entries.ts';

/** What the applier needs of the replicated table. */
interface AppliedTable extends InjectedTable {
  readonly size: number;
  attributes(slot: number): number;
}

export interface ApplierDependencies {
  readonly kernel: NodeKernel;
  readonly table: AppliedTable;
  readonly domain: Domain;
  readonly room: Room;
  readonly clock: Clock;
  /** Whether the client may take a half-open connection for established; none when absent. */
  readonly mayHaveOpened?: (flow: FlowFields) => boolean;
  /** Whether packets may use this standby's entries. */
  readonly isForwarding?: () => boolean;
  /** A create has met an entry that is ahead of its row. */
  readonly onAhead?: (entry: FlowFields) => void;
  readonly inspect?: CollisionsDependencies['inspect'];
  /** Whether the entry of a deleted row stays, because packets may use it. */
  readonly sparesEntry?: (row: FlowFields) => boolean;
  readonly counters: ReplicatorCounters;
  readonly errnoName: (errno: number) => string;
  /** A dump of the kernel is being compared with the table. */
  readonly isComparing: () => boolean;
  /** The queue ran empty, or the kernel's index moved. */
  readonly onProgress: () => void;
  /** Something could not be queued or done: compare kernel and table. */
  readonly onRepairNeeded: (reason: string) => void;
}

/**
 * Brings committed changes into this node's kernel. It keeps keys, not messages (rule K11): what to send for a flow is
 * read from the table when its turn comes, deletes first, then flows that others depend on, then what those expect, then
 * related ones.
 */
export class Applier {
  readonly hold: Hold;
  readonly expectations: ExpectationInjector;
  readonly outlived = new OutlivedEntries();
  readonly deferred: DeferredRows;
  readonly #options: ApplierOptions;
  readonly #dependencies: ApplierDependencies;
  readonly #deletes: KeyQueue;
  readonly #upserts: KeyQueue;
  readonly #related: KeyQueue;
  readonly #rearms: KeyQueue;
  readonly #excuses: KeyQueue;
  /** Flows that the log has ended while this kernel could not follow it. */
  readonly #ended: KeyQueue;
  readonly #probe = new FlowKeyProbe();
  readonly #injectors: InjectorPool;
  #mode: InjectionMode = 'blocked';
  #modeChanges = 0;
  #enqueued = 0;
  #running = false;
  /** Number of the pass that runs, or ran last; each takes what waits when it begins. */
  #pass = 0;
  #waiters: { readonly pass: number; readonly resolve: () => void }[] = [];
  #appliedIndex = 0;
  #kernelIndex = 0;
  /** The applied index when the last pass began. */
  #passedIndex = 0;
  #isBehind = false;
  /** The running pass has queued a row again, as after a collision. */
  #hasRetries = false;

  constructor(options: ApplierOptions, dependencies: ApplierDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#deletes = new KeyQueue(options.queueBytesMax);
    this.#upserts = new KeyQueue(options.queueBytesMax);
    this.#related = new KeyQueue(options.queueBytesMax);
    this.#rearms = new KeyQueue(options.queueBytesMax);
    this.#excuses = new KeyQueue(options.queueBytesMax);
    this.#ended = new KeyQueue(options.queueBytesMax);
    this.hold = new Hold(options, dependencies.mayHaveOpened);
    this.expectations = new ExpectationInjector(options, {
      ...dependencies,
      mode: () => this.#mode,
    });
    this.deferred = new DeferredRows({
      ...dependencies,
      enqueue: (slot) => this.enqueue(slot),
      onChecked: () => this.setAppliedIndex(this.#appliedIndex),
    });
    this.#injectors = new InjectorPool(options, {
      ...dependencies,
      hold: this.hold,
      outlived: this.outlived,
      defer: (slot: number) => this.#mode === 'standby' && this.deferred.add(slot),
      mode: () => this.#mode,
      enqueue: (slot: number) => {
        this.#hasRetries = true;
        this.enqueue(slot);
      },
      restore: (slot: number) => this.restore(slot),
      deleteKernelEntry: (flow: FlowFields) => {
        if (this.#push(this.#deletes, this.#probe.set(flow))) this.#run();
      },
    });
  }

  get writesKernel(): boolean {
    return this.#options.writesKernel;
  }

  get mode(): InjectionMode {
    return this.#mode;
  }

  /** The side that a resync takes as authoritative; null while neither may be repaired. */
  get truth(): 'kernel' | 'table' | null {
    if (this.#mode === 'active') return 'kernel';
    return this.#mode === 'standby' ? 'table' : null;
  }

  /** @returns a test of whether the mode has stayed as it is now. A change and a change back count too: the table may be another one. */
  watchMode(): () => boolean {
    const changes = this.#modeChanges;
    return () => changes === this.#modeChanges;
  }

  /** Counts the rows that were queued while this kernel was not authoritative. They get extended timeouts. */
  get enqueued(): number {
    return this.#enqueued;
  }

  /** Flows that wait for the kernel. */
  get queued(): number {
    const flows = this.#deletes.count + this.#upserts.count + this.#related.count;
    return flows + this.expectations.count + this.#rearms.count + this.#excuses.count;
  }

  /** Flows were left out, and come when there is room (rule K15). */
  get isShortOfRoom(): boolean {
    return this.#dependencies.room.shortage !== null;
  }

  /** Log index with which this kernel is level. */
  get kernelIndex(): number {
    return this.#mode === 'active' ? this.#appliedIndex : this.#kernelIndex;
  }

  /** Takes effect for what is sent from now on; keys that wait are kept only where the new mode can use them. */
  setMode(mode: InjectionMode): void {
    if (this.#mode === mode) return;
    // A kernel that was not level yet is not so by being MASTER either; one that was the truth is.
    const wasLevel = this.#mode === 'active' || (this.#mode === 'standby' && !this.#isBehind);
    this.#isBehind = mode === 'standby' || (mode === 'addOnly' && !wasLevel);
    this.#mode = mode;
    this.#modeChanges += 1;
    this.expectations.clear();
    this.deferred.clear();
    if (this.truth !== null) this.outlived.clear();
    if (mode === 'standby') this.#deleteEnded();
    else if (mode === 'active') this.#ended.clear();
    if (mode === 'standby' || mode === 'addOnly') this.#run();
    else this.#clear();
  }

  /** Another table is put in the place of this one: what this node knew of its kernel is worth nothing (rule T5). */
  reset(): void {
    this.#kernelIndex = 0;
  }

  /** This kernel may lack flows of the table that nobody has queued: an empty queue does not mean level. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** What this kernel lacked has been queued: from now on an empty queue means level. */
  confirmLevel(): void {
    this.#isBehind = false;
    if (!this.#running) this.#level();
  }

  /** The log has created a row again. Packets may be using the entry, which can be of the same flow. If it is not, the create collides with it. */
  replaced(slot: number): void {
    const { table } = this.#dependencies;
    if (this.#outlives(slot)) this.outlived.addKey(table.readProbe(slot, this.#probe));
    table.setLocalFlags(slot, 0);
  }

  /** A row is about to leave the table; what is outside of the domain stays in this kernel (rule K1). */
  removed(flow: FlowFields): void {
    const { table, domain, sparesEntry } = this.#dependencies;
    if (this.#mode === 'active' || !(domain.contains(flow) || domain.isStranded(flow))) return;
    if (this.truth === null) this.outlived.addRow(flow, this.#outlives(table.find(flow)));
    if (this.#mode === 'standby' && sparesEntry?.(flow)) return;
    if (this.#mode === 'standby') this.deleteKernelEntry(flow);
    // A flow that has only expired elsewhere may live in a kernel that forwards.
    else if (this.#mode === 'blocked' || isClosedTcp(flow)) this.#noteEnded(flow);
  }

  /** Only if this process knows the entry: a replayed delete may be of an earlier use of its tuple. */
  #outlives(slot: number): boolean {
    const { table } = this.#dependencies;
    return this.truth === null && slot >= 0 && (table.localFlags(slot) & SlotFlag.inKernel) !== 0;
  }

  /** What a node has missed ends here as soon as it follows: else it would be the truth again at the next promotion. */
  #noteEnded(flow: FlowFields): void {
    // Without room it is left to the comparisons.
    if (this.#options.writesKernel) this.#ended.push(this.#probe.set(flow));
  }

  #deleteEnded(): void {
    const { table } = this.#dependencies;
    while (this.#ended.shift(this.#probe)) {
      // A tuple that is in the table again is another flow, which the next comparison looks at.
      if (table.findProbe(this.#probe) < 0) this.#deletes.push(this.#probe);
    }
  }

  /** An expectation came into the table, or left it. */
  expectationChanged(expectation: ExpectationFields, change: 'expected' | 'gone'): void {
    if (change === 'expected') this.expectations.made(expectation);
    else this.expectations.gone(expectation);
    if (this.expectations.count > 0) this.#run();
  }

  /** Makes the kernel follow the row, once, however often it is called before its turn. */
  enqueue(slot: number): void {
    if (this.#mode !== 'standby' && this.#mode !== 'addOnly') return;
    this.#enqueued += 1;
    this.#enqueue(slot);
  }

  /** Brings a flow that somebody deleted here back into the kernel, also on the active node (rule K16). */
  restore(slot: number): void {
    const { table } = this.#dependencies;
    const flags = table.localFlags(slot) & ~(SlotFlag.inKernel | SlotFlag.destroyedHere);
    table.setLocalFlags(slot, flags | SlotFlag.restored);
    if (this.#mode !== 'blocked') this.#enqueue(slot);
  }

  /** Ends the hold of a flow whose packets this node sees (rule K14). */
  rearm(flow: FlowFields): void {
    if (this.#push(this.#rearms, this.#probe.set(flow))) this.#run();
  }

  /**
   * Excuses a TCP flow of this kernel's own from the window check, where neither node nor kernel is the truth any more: the
   * windows that it has seen stand still while others forward the packets (rule K10).
   */
  excuseWindows(flow: FlowFields): void {
    if (this.#options.excusesWindows && this.#push(this.#excuses, this.#probe.set(flow)))
      this.#run();
  }

  /**
   * Replaces a standby's entry by a new one. Its windows, its count of retransmissions and its last advertised window are stale, would
   * shorten its timeout after a failback, and cannot be changed by an update (docs/internals/windows.md).
   */
  recreate(slot: number): void {
    const { table } = this.#dependencies;
    table.setLocalFlags(slot, table.localFlags(slot) | SlotFlag.frozen);
    this.enqueue(slot);
  }

  #enqueue(slot: number): void {
    const { table } = this.#dependencies;
    const flags = table.localFlags(slot);
    if (flags & SlotFlag.queued) return;
    const queue = table.attributes(slot) & FlowAttribute.master ? this.#related : this.#upserts;
    if (!this.#push(queue, table.readProbe(slot, this.#probe))) return;
    table.setLocalFlags(slot, flags | SlotFlag.queued);
    this.#run();
  }

  /** Rule K14: the entry's life is made longer again; one whose life is fixed (GRE) is made anew. */
  restoreHold(slot: number, entry: FlowFields): void {
    if (this.hold.isFixed(entry)) this.deleteKernelEntry(entry);
    this.enqueue(slot);
  }

  /** Takes an entry out of the kernel, whatever the table says of its key by then. */
  deleteKernelEntry(flow: FlowFields): void {
    if (this.#mode === 'standby' && this.#push(this.#deletes, this.#probe.set(flow))) this.#run();
  }

  /** Everything up to `index` is applied to the table, and its changes are queued. */
  setAppliedIndex(index: number): void {
    this.#appliedIndex = index;
    if (!this.#running) this.#level();
  }

  /** Resolves when what was queued before the call has been sent. */
  drained(): Promise<void> {
    if (!this.#running) return Promise.resolve();
    const pass = this.#pass + 1;
    return new Promise((resolve) => this.#waiters.push({ pass, resolve }));
  }

  /** The only way of a flow into a queue, so that a kernel which is not to be written is not. */
  #push(queue: KeyQueue, key: FlowKeyProbe): boolean {
    if (!this.#options.writesKernel) return false;
    if (queue.push(key)) return true;
    this.#dependencies.counters.applierDropped += 1;
    this.#dependencies.onRepairNeeded('applier queue full');
    return false;
  }

  #clear(): void {
    this.#unqueue(this.#upserts);
    this.#unqueue(this.#related);
    this.#deletes.clear();
    this.#rearms.clear();
    this.#excuses.clear();
  }

  #unqueue(queue: KeyQueue): void {
    while (queue.shift(this.#probe)) {
      const slot = this.#dependencies.table.findProbe(this.#probe);
      if (slot >= 0) this.#unmarkQueued(slot);
    }
  }

  #level(): void {
    if (this.#isBehind || this.queued > 0) return;
    if (this.#mode === 'blocked' && this.#dependencies.table.size > 0) return;
    const reached = Math.min(this.#appliedIndex, this.deferred.index);
    if (reached <= this.#kernelIndex) return;
    this.#kernelIndex = reached;
    this.#dependencies.onProgress();
  }

  #run(): void {
    if (this.#running) return;
    this.#running = true;
    void this.#drain()
      .catch((error) => this.#onSendFailed(error))
      .then(() => this.#onIdle());
  }

  #onIdle(): void {
    this.#running = false;
    if (this.queued > 0) {
      this.#run();
      return;
    }
    this.#wake(Number.POSITIVE_INFINITY);
    this.#level();
    this.#dependencies.onProgress();
  }

  /** What was taken from the queue is not known to be in the kernel: only a comparison can tell. */
  #onSendFailed(error: unknown): void {
    this.#isBehind = true;
    this.#modeChanges += 1;
    this.#clear();
    countBy(this.#dependencies.counters.kernelFailures, 'send');
    this.#dependencies.onRepairNeeded(`sending to the kernel failed: ${String(error)}`);
  }

  async #drain(): Promise<void> {
    // Lets the rest of the commit be queued first, so that its deletes go before its creates (rule K11).
    await Promise.resolve();
    while (this.queued > 0) await this.#runPass();
  }

  /** Takes what waits now; what is queued meanwhile is the next pass's, so that a kernel under load comes level too. */
  async #runPass(): Promise<void> {
    this.#pass += 1;
    const target = this.#appliedIndex;
    const upserts = this.#upserts.count;
    const related = this.#related.count;
    const rearms = this.#rearms.count;
    const excuses = this.#excuses.count;
    const expectations = this.expectations.take();
    // First: packets that come meanwhile are dropped.
    if (excuses > 0) await this.#injectors.send(this.#excuses, excuses, 'addExcuse');
    await this.#injectors.send(this.#deletes, this.#deletes.count, 'addDelete');
    await this.#injectors.send(this.#upserts, upserts, 'addUpsert', this.#deletes);
    await this.expectations.send(expectations);
    if (related > 0) await this.#injectors.send(this.#related, related, 'addUpsert', this.#deletes);
    if (rearms > 0) await this.#injectors.send(this.#rearms, rearms, 'addRearm');
    const reached = Math.min(this.#hasRetries ? this.#passedIndex : target, this.deferred.index);
    if (!this.#isBehind && reached > this.#kernelIndex) this.#kernelIndex = reached;
    [this.#passedIndex, this.#hasRetries] = [target, false];
    this.#wake(this.#pass);
    this.#dependencies.onProgress();
  }

  #wake(pass: number): void {
    const woken = this.#waiters.filter((waiter) => waiter.pass <= pass);
    this.#waiters = this.#waiters.filter((waiter) => waiter.pass > pass);
    for (const { resolve } of woken) resolve();
  }

  #unmarkQueued(slot: number): void {
    const { table } = this.#dependencies;
    table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.queued);
  }
}
