import type { Message } from '../core/message.ts';
import type { RaftCore } from '../core/raft.ts';
import type { ReadyAppend, SoftState } from '../core/ready.ts';
import type { CoreDependencies, CoreOptions, CoreRestored } from '../core/state.ts';
import type { TraceSink } from '../core/trace.ts';
import type { ClusterConfig, Entry, Index, LogId, NodeId, SnapshotMeta } from '../core/types.ts';
import {
  AssertionFailedError,
  ClosedError,
  MemberFailedError,
  type RaftError,
  SnapshotUnavailableError,
} from '../errors.ts';
import type { RaftMetrics } from '../metrics.ts';
import { coreOptions, type ResolvedOptions } from '../options.ts';
import type {
  Clock,
  LogStore,
  RestoredState,
  SnapshotStore,
  StateMachine,
  Transport,
} from '../ports.ts';
import { ApplyLoop } from './apply-loop.ts';
import { CompactionLimit } from './compaction.ts';
import { Contact } from './contact.ts';
import type { Guest } from './guest.ts';
import { StateMachineFailure } from './member-failure.ts';
import { Membership } from './membership.ts';
import { Meter } from './meter.ts';
import { toCoreRestored } from './opening.ts';
import type { RaftEvents } from './raft-events.ts';
import { Requests } from './requests.ts';
import type { SnapshotContext } from './snapshot-context.ts';
import { Snapshots, snapshotOptions, snapshotParts } from './snapshots.ts';
import { nodeStatus, type RaftStatus } from './status.ts';
import { Strangers } from './strangers.ts';
import { SystemClock } from './system-clock.ts';
import { Ticker, ticksUntilDue } from './ticker.ts';

/** What a member runs over; everything that `open` is not given has a default. */
export interface RaftNodeDependencies<R> {
  readonly store: LogStore;
  readonly transport: Transport;
  readonly stateMachine: StateMachine<R>;
  /** Where snapshots are kept; without it, or without `snapshot` and `restore` of the state machine, there are none. */
  readonly snapshots?: SnapshotStore | null;
  /**
   * An entry that an earlier run has applied. `open` applies the log up to it without waiting for a leader. It is ignored unless the log
   * has that very entry.
   */
  readonly committed?: LogId | null;
  /** `SystemClock` when absent. */
  readonly clock?: Clock;
  /** Uniform in [0, 1); `Math.random` when absent. */
  readonly random?: () => number;
  readonly metrics?: RaftMetrics | null;
  /** Gets every transition of the core; nothing is made for it when absent. */
  readonly trace?: TraceSink | null;
}

/** Makes the core of a member; tests put a broken one in its place. */
export type CreateCore = (
  options: CoreOptions,
  dependencies: CoreDependencies,
  restored: CoreRestored,
) => RaftCore;

type Emit = <Name extends keyof RaftEvents>(name: Name, ...values: RaftEvents[Name]) => void;

/**
 * The loop of a member. It feeds messages, ticks and finished writes to the core, carries out what the core has ready,
 * and stops permanently at the first failure.
 */
export class Driver<R> {
  readonly requests: Requests<R>;
  readonly membership: Membership;
  readonly compactionLimit: CompactionLimit;
  readonly #emit: Emit;
  readonly #options: ResolvedOptions;
  readonly #store: LogStore;
  readonly #snapshotStore: SnapshotStore | null;
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #metrics: RaftMetrics | null;
  readonly #core: RaftCore;
  readonly #meter: Meter | null;
  readonly #applyLoop: ApplyLoop<R>;
  readonly #snapshots: Snapshots | null;
  readonly #ticker: Ticker;
  readonly #contact: Contact;
  readonly #strangers: Strangers;
  #config: ClusterConfig | null = null;
  #generation: number | null = null;
  #soft: SoftState = { role: 'follower', leader: null, term: 0 };
  #isScheduled = false;
  /** An input is being handled; the ticks before it are counted already. */
  #isInTurn = false;
  /** Something was appended since the last tick. A busy member does not sleep, so that it measures every delay of its loop. */
  #isBusy = false;
  #stopped: RaftError | null = null;
  #guest: Guest | null = null;
  #closing: Promise<void> | null = null;

  constructor(
    options: ResolvedOptions,
    dependencies: RaftNodeDependencies<R>,
    { restored, createCore, emit }: { restored: RestoredState; createCore: CreateCore; emit: Emit },
  ) {
    this.#emit = emit;
    const { store, transport, stateMachine } = dependencies;
    const random = dependencies.random ?? Math.random;
    const clock = dependencies.clock ?? new SystemClock();
    this.#options = options;
    this.#store = store;
    this.#snapshotStore = dependencies.snapshots ?? null;
    this.#transport = transport;
    this.#clock = clock;
    const metrics = dependencies.metrics ?? null;
    this.#metrics = metrics;
    const snapshotting = snapshotParts(stateMachine, this.#snapshotStore);
    const snapshot = snapshotting?.store.current ?? null;
    const found = { restored, stateMachine, snapshot, canReceive: snapshotting !== null };
    const core = createCore(
      coreOptions(options),
      { log: store, random, trace: dependencies.trace ?? null },
      toCoreRestored(options, found),
    );
    this.#core = core;
    this.#contact = new Contact(core, transport);
    this.#strangers = new Strangers(options.timing, { core, clock });
    const parts = { core, transport, clock, random, metrics };
    this.#snapshots = snapshotting && this.#makeSnapshots({ ...parts, ...snapshotting });
    this.compactionLimit = new CompactionLimit(options.compactionTrailingEntries, {
      ...{ core, stateMachine, snapshots: this.#snapshots },
    });
    this.requests = new Requests(options, stateMachine.appliedIndex, parts);
    this.#meter = metrics === null ? null : new Meter(metrics, core);
    this.membership = new Membership(options, {
      ...{ core, clock, metrics, schedule: () => this.schedule() },
      listener: {
        onPromoted: (id) => this.#emit('learnerPromoted', id),
        onPromotionGivenUp: (id, why) => this.#emit('promotionGivenUp', id, why),
      },
    });
    this.#applyLoop = new ApplyLoop(options.applySliceMs, {
      stateMachine: guarded(stateMachine),
      clock,
      onApplied: (entries, results, tookMs) => this.#onApplied(entries, results, tookMs),
    });
    const { timing, tickMs } = options;
    this.#ticker = new Ticker(
      { tickMs, lateMsMax: timing.electionTimeoutMsMin / 2 },
      {
        clock,
        onTick: (ticks, isLate, delayMs) =>
          this.#attempt(() => this.#onTick(ticks, isLate, delayMs)),
        ticksToSleep: () => (this.#isBusy ? 1 : ticksUntilDue(core.state)),
      },
    );
  }

  /** Why the member has stopped, or null. */
  get stopped(): RaftError | null {
    return this.#stopped;
  }

  /** Set after the storage has failed. */
  get guest(): Guest | null {
    return this.#guest;
  }

  start(): Promise<void> {
    this.#transport.setGeneration?.(this.#noteGeneration());
    this.#transport.setStrangerPolicy?.(this.#strangers);
    this.#ticker.start();
    this.schedule();
    return this.#transport.start((message) => this.#receive(message), this.#snapshots?.offered);
  }

  status(): RaftStatus {
    return nodeStatus(this.#core, this.#transport, this.#stopped);
  }

  sendDirect(to: NodeId, data: Uint8Array): boolean {
    if (this.#closing !== null || !this.#transport.takesDirect?.(to)) return false;
    this.#transport.send({ kind: 'direct', from: this.#options.id, to, data });
    return true;
  }

  snapshot(): Promise<SnapshotMeta> {
    if (this.#stopped !== null) return Promise.reject(this.#stopped);
    return new Promise((resolve, reject) => {
      if (this.#snapshots === null) reject(new SnapshotUnavailableError('not set up'));
      else
        this.#guard(() =>
          this.#snapshots?.take((result) => {
            if (result instanceof Error) reject(result);
            else resolve(result);
          }),
        );
    });
  }

  async compact(index: Index): Promise<Index> {
    if (this.#stopped !== null) throw this.#stopped;
    // The next compaction will find the configuration in the snapshot.
    if (this.compactionLimit.isHeldByConfig) this.#guard(() => this.#snapshots?.takeConfig());
    if (this.#stopped !== null) throw this.#stopped;
    const { compacted } = this.#core.state.log;
    const allowed = Math.min(index, this.compactionLimit.index);
    if (allowed <= compacted.index) return compacted.index;
    this.#core.compact(allowed);
    try {
      await this.#store.compact(allowed);
    } catch (error) {
      this.#fail(error);
      throw this.#stopped ?? error;
    }
    return allowed;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    if (!(this.#stopped instanceof ClosedError)) {
      const isRunning = this.#stopped === null;
      this.#stopped = new ClosedError();
      if (isRunning) this.#halt('closed');
      this.#guest?.close();
      this.#guest = null;
      this.#checkContact();
    }
    await this.#transport.stop();
    await this.#snapshotStore?.close();
    await this.#store.close();
  }

  #makeSnapshots(parts: Omit<SnapshotContext, 'turn' | 'listener'>): Snapshots {
    return new Snapshots(snapshotOptions(this.#options), {
      ...parts,
      turn: (action) => {
        this.#guard(action);
        this.schedule();
      },
      listener: {
        onCreated: (meta) => this.#emit('snapshotCreated', meta),
        onSent: (to, meta) => this.#emit('snapshotSent', to, meta),
        onRestored: (meta) => this.#onRestored(meta),
        onFailed: (error) => this.#emit('snapshotFailed', error),
      },
    });
  }

  /** Counts the ticks that were slept through. Call it before anything that starts a timeout in the core. */
  catchUp(): void {
    if (!this.#isInTurn) this.#ticker.catchUp();
  }

  slowDown(factor: number): void {
    this.catchUp();
    this.#ticker.slowDown(factor);
  }

  /** Asks for one round in the next turn of the event loop. */
  schedule(): void {
    if (this.#isScheduled || this.#stopped !== null) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#guard(() => this.#run());
    });
  }

  /** One round: answers leave first, applying comes last and in slices. */
  #run(): void {
    const ready = this.#core.ready();
    this.requests.onSending();
    for (const message of ready.send) this.#transport.send(message);
    if (ready.append !== null) this.#append(ready.append);
    if (this.#generation !== this.#core.generation) {
      this.#transport.setGeneration?.(this.#noteGeneration());
    }
    if (ready.config !== null) this.#onConfig(ready.config);
    if (ready.softState !== null) this.#onSoftState(ready.softState);
    this.requests.onReadStates(ready.readStates);
    if (ready.restore !== null) this.#applyLoop.clear();
    this.#snapshots?.onReady(ready);
    if (ready.apply.length > 0) this.#applyLoop.push(ready.apply);
    this.#checkContact();
    this.#applyLoop.runSlice();
    if (this.#applyLoop.hasWork || this.#core.hasReady()) this.schedule();
  }

  /** A lease runs out while heartbeats and their answers wait for the end of a long turn. */
  #sendForLease(): void {
    if (!this.#core.state.options.lease) return;
    for (const message of this.#core.takeMessages()) this.#transport.send(message);
  }

  #append(append: ReadyAppend): void {
    const startMs = this.#clock.nowMs();
    this.#isBusy = true;
    this.#metrics?.appendBatchesTotal.inc();
    this.#metrics?.appendedEntriesTotal.inc(append.entries.length);
    this.#store.append(append, (error) => {
      if (error !== null) this.#fail(error);
      this.#guard(() => this.#onAppendDone(append, startMs));
    });
  }

  #onAppendDone(append: ReadyAppend, startMs: number): void {
    this.#metrics?.appendSeconds.observe((this.#clock.nowMs() - startMs) / 1000);
    for (const message of append.thenSend) this.#transport.send(message);
    this.#core.appendDone(append.id);
    this.schedule();
  }

  #receive(message: Message): void {
    if (message.kind === 'direct') {
      if (this.#stopped === null) this.#emit('direct', message.from, message.data);
      return;
    }
    this.#guest?.receive(message);
    this.#guard(() => {
      if (message.kind === 'forward-response') this.requests.onForwardResponse(message);
      else if (
        message.kind === 'propose' ||
        message.kind === 'read-index' ||
        message.kind === 'transfer'
      ) {
        this.requests.onForwarded(message);
      } else {
        this.#core.step(message);
        if (message.kind === 'heartbeat') this.#sendForLease();
        this.#settle();
        return;
      }
      this.schedule();
    });
  }

  #onTick(ticks: number, isLate: boolean, delayMs: number | null): void {
    this.#isBusy = false;
    if (delayMs !== null) this.#metrics?.loopDelaySeconds.observe(delayMs / 1000);
    for (let i = 0; i < ticks; i++) {
      if (this.#core.tick(!isLate)) this.#metrics?.electionsForgoneTotal.inc();
    }
    for (const id of this.#core.state.progress.keys()) {
      if (id !== this.#options.id && !this.#transport.isReachable(id))
        this.#core.reportUnreachable(id);
    }
    // The lease counts from before the heartbeats leave, and no `#run` may follow.
    this.requests.onSending();
    this.#sendForLease();
    this.requests.onTick();
    this.#meter?.onTick(this.requests.waiting);
    this.#snapshots?.onTick();
    this.membership.onTick();
    this.#settle();
  }

  /** `contact` waits for a round that is due, so that it follows `leader`, `role` and `config`. */
  #settle(): void {
    if (this.#core.hasReady()) this.schedule();
    else this.#checkContact();
  }

  #checkContact(): void {
    if (!this.#contact.update(this.#stopped !== null)) return;
    this.#strangers.noteQuorum(this.#stopped === null && this.#core.hasQuorum);
    this.#emit('contact');
  }

  #onApplied(entries: readonly Entry[], results: readonly (R | undefined)[], tookMs: number): void {
    const { index } = entries[entries.length - 1]!;
    this.#core.applied(index);
    this.#metrics?.appliedEntriesTotal.inc(entries.length);
    this.#metrics?.applySliceSeconds.observe(tookMs / 1000);
    this.requests.onApplied(entries, results);
    this.membership.onApplied(entries);
    this.#emit('applied', index);
    if (this.#snapshots?.onApplied(entries)) this.#takeSnapshot();
  }

  /** By policy: what the snapshot holds is no longer needed in the log. */
  #takeSnapshot(): void {
    this.#snapshots?.take((result) => {
      // A failure of the log stops the member by itself, and one of the snapshot was told already.
      if (!(result instanceof Error)) this.compact(result.lastIndex).catch(() => {});
    });
  }

  #onRestored(meta: SnapshotMeta): void {
    this.requests.onRestored(meta.lastIndex);
    this.membership.onRestored(meta.lastIndex);
    this.#emit('snapshotInstalled', meta);
    this.#emit('applied', meta.lastIndex);
  }

  #noteGeneration(): number | null {
    this.#generation = this.#core.generation;
    return this.#generation;
  }

  #onConfig(config: ClusterConfig): void {
    const { addresses, joinedAt } = this.#core.state.configs;
    const peers = new Map(addresses);
    peers.delete(this.#options.id);
    this.#transport.setPeers(peers, joinedAt);
    if (config === this.#config) return;
    this.#config = config;
    this.#emit('config', config);
  }

  #onSoftState(soft: SoftState): void {
    const before = this.#soft;
    this.#soft = soft;
    if (before.leader !== soft.leader || before.term !== soft.term) {
      this.requests.onLeaderChange(soft.leader);
      if (soft.leader !== null) this.#metrics?.leaderChangesTotal.inc();
      this.#emit('leader', soft.leader, soft.term);
    }
    if (before.role !== soft.role) this.#emit('role', soft.role, soft.term);
  }

  /** Handles one input, at the present tick. */
  #guard(action: () => void): void {
    this.catchUp();
    this.#attempt(action);
    if (!this.#isInTurn) this.#ticker.plan();
  }

  /** Nothing happens after a failure, and everything that throws is one. */
  #attempt(action: () => void): void {
    if (this.#stopped !== null) return;
    const wasInTurn = this.#isInTurn;
    this.#isInTurn = true;
    try {
      action();
    } catch (error) {
      this.#fail(error);
    }
    this.#isInTurn = wasInTurn;
  }

  #fail(error: unknown): void {
    if (this.#stopped !== null) return;
    const failure = new MemberFailedError(error);
    this.#stopped = failure;
    this.#halt(failure.message);
    if (error instanceof AssertionFailedError || error instanceof StateMachineFailure) {
      this.#emit('failed', error);
    } else {
      this.#guest = this.requests.becomeGuest();
      this.#emit('storageFailed', failure);
    }
    this.#checkContact();
  }

  #halt(reason: string): void {
    this.#ticker.stop();
    this.#snapshots?.close();
    this.requests.failAll(reason);
    this.membership.failAll(reason);
  }
}

/** Marks what the state machine throws. */
function guarded<R>(stateMachine: StateMachine<R>): Pick<StateMachine<R>, 'apply'> {
  return {
    apply(entries) {
      try {
        return stateMachine.apply(entries);
      } catch (cause) {
        throw new StateMachineFailure('the state machine threw', cause);
      }
    },
  };
}
