import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { LegacySetRules, NftSetEvents } from '@raftwall/netlink';
import { encodeRows, type SetBatch, type SetMerge, SetTable } from '@raftwall/replicator/sets';
import type { FromSetThread, SetThreadOptions, ToSetThread } from './set-messages.ts';
import { SetPositions } from './set-positions.ts';
import { type SetContext, SetReplica } from './set-replica.ts';
import type { LogMark } from './uncommitted/change-lines.ts';
import { type ChangeSource, ChangeStore, saveIntervalMs } from './uncommitted/change-store.ts';

const tickMs = 250;
const batchElementsMax = 1_000;
/** Leaves the log to the flows for most of the time. */
const batchGapMs = 10;
/** Dumps take one part in so many of a core. A set with events is dumped only to forget its expired elements. */
const pace = { polled: { parts: 35, minMs: 900 }, other: { parts: 300, minMs: 5_000 } } as const;
/** Without a quorum, a poll and the next save take less than a second together. */
const lonePollMsMin = 400;
/** A batch that takes longer is saved on this disk too. */
const commitMsMax = 300;

interface SentBatch {
  readonly batch: SetBatch;
  readonly merge: SetMerge | undefined;
  readonly atMs: number;
}

/** The logic of the sets' thread. It keeps a copy of the node's `SetTable`. */
export class SetEngine implements SetContext, ChangeSource {
  readonly node: string;
  readonly boot: string;
  table: SetTable | null = null;
  index = 0;
  offsetMs = 0;
  hasQuorum = true;
  readonly store: ChangeStore;
  readonly legacyRules: LegacySetRules;
  readonly #post: (message: FromSetThread) => void;
  readonly #events = new NftSetEvents(() => this.#wake());
  readonly #positions: SetPositions;
  readonly #run = randomUUID();
  readonly #timer = setInterval(() => this.#wake(), tickMs);
  readonly #storeTimer = setInterval(() => void this.store.check(), saveIntervalMs);
  #replicas: readonly SetReplica[] = [];
  #sent: SentBatch | null = null;
  #sequence = 0;
  #sendAtMs = 0;
  #saveAtMs = 0;
  #reported = '';
  #isStored = false;
  /** When the first table came, if that was a stored one. */
  #storedAtMs: number | null = null;
  #isClosed = false;
  #nextStep: NodeJS.Immediate | undefined;

  constructor(options: SetThreadOptions, post: (message: FromSetThread) => void) {
    this.node = options.node;
    this.boot = options.kernelIncarnation;
    this.#positions = new SetPositions(options.positionsFile);
    this.#post = post;
    this.legacyRules = new LegacySetRules(options.namespace);
    this.store = new ChangeStore(options.changesFile, this);
  }

  get replicas(): readonly SetReplica[] {
    return this.#replicas;
  }

  get mark(): LogMark {
    return { index: this.index, run: this.#run, sequence: this.#sequence };
  }

  get isStalled(): boolean {
    if (!this.hasQuorum || this.table === null || this.#isStored) return true;
    return this.#sent !== null && performance.now() - this.#sent.atMs > commitMsMax;
  }

  get ruleDeletedAtMs(): ReadonlyMap<number, number> {
    return this.#events.ruleDeletedAtMs;
  }

  /** Sets of one size share a budget, and a large set does not slow a small one down. */
  intervalOf({ facts, costMs }: SetReplica): number {
    const { parts, minMs } = facts?.needsPolling ? pace.polled : pace.other;
    const sharers = this.#replicas.filter((it) => it.facts?.needsPolling === facts?.needsPolling);
    return Math.max(
      facts?.needsPolling && !this.hasQuorum ? lonePollMsMin : minMs,
      parts * sharers.reduce((sum, it) => sum + Math.min(it.costMs, costMs), 0),
    );
  }

  onMessage(message: Exclude<ToSetThread, { kind: 'stop' }>): void {
    if (message.kind === 'names') this.#watch(message.names);
    else if (message.kind === 'own-load')
      this.#replicas.find(({ name }) => name === message.name)?.origin.expect(message.load);
    else if (message.kind === 'verify') void this.#verify(message.timeoutMs);
    else if (message.kind === 'clock') this.#rebase(this.table, this.index, message.offsetMs);
    else if (message.kind === 'quorum') this.hasQuorum = message.hasQuorum;
    else if (message.kind === 'table') this.#onTable(message);
    else this.#onApplied(message);
    if (this.#sent !== null && this.table?.hasApplied(this.#sent.batch)) {
      const { merge } = this.#sent;
      if (merge?.acknowledge() === false)
        this.#replicas.find((it) => it.merge === merge)?.onTableFull();
      this.#sent = null;
      this.#sendAtMs = performance.now() + batchGapMs;
      setTimeout(() => this.#wake(), batchGapMs + 1);
    }
    this.#wake();
  }

  warn(message: string): void {
    this.#post({ kind: 'warning', message });
  }

  /** Saves what the next run needs. */
  async save(): Promise<void> {
    await Promise.all([this.#savePositions(), this.store.flush()]);
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    clearInterval(this.#storeTimer);
    this.#watch([]);
    this.#events.close();
  }

  #savePositions(): Promise<void> {
    this.#saveAtMs = performance.now() + 1_000;
    return this.#positions.save(this.#replicas.map(({ name, origin }) => [name, origin.position]));
  }

  #onTable(message: Extract<ToSetThread, { kind: 'table' }>): void {
    const table = new SetTable(message.table);
    const indexBefore = this.index;
    this.#isStored = message.isStored === true;
    if (this.#isStored) this.#storedAtMs ??= performance.now();
    this.#rebase(table, message.index, this.offsetMs);
    this.store.onTable(table, !this.#isStored);
    for (const it of this.#replicas)
      this.#countLacked(it, table.sets.get(it.id)?.rows.keys() ?? [], indexBefore);
    // The main thread waits for a report, also if the index is the same.
    this.#reported = '';
  }

  #onApplied({ batch, index, members }: Extract<ToSetThread, { kind: 'applied' }>): void {
    const table = this.table!;
    const undeclared = this.#replicas.filter(({ id }) => !table.sets.has(id));
    const keys = [...table.apply(batch, index, members)];
    for (const { id, merge } of undeclared) {
      const stored = table.sets.get(id);
      if (stored) merge.replaceStored(stored, this.index);
    }
    const replica = this.#replicas.find(({ id }) => id === batch.set);
    for (const key of keys) replica?.merge.onLogged(key);
    if (replica && batch.node !== this.node) this.#countLacked(replica, keys, this.index);
    this.index = index;
  }

  #countLacked(replica: SetReplica, keys: Iterable<string>, afterIndex: number): void {
    if (this.#storedAtMs === null) return;
    for (const key of keys)
      if (replica.merge.lacks(key, afterIndex, this.#storedAtMs)) replica.lackedChanges += 1;
  }

  #watch(names: readonly string[]): void {
    const before = this.#replicas;
    for (const it of before) if (!names.includes(it.name)) it.close();
    this.#replicas = names.map(
      (name) =>
        before.find((it) => it.name === name) ??
        new SetReplica(name, this.#positions.get(name), this),
    );
  }

  #rebase(table: SetTable | null, index: number, offsetMs: number): void {
    for (const { id, merge } of this.#replicas) {
      const stored = table?.sets.get(id);
      merge.offsetMs = offsetMs;
      if (stored) merge.replaceStored(stored, this.index);
    }
    [this.table, this.index, this.offsetMs] = [table, index, offsetMs];
  }

  #wake(): void {
    this.#nextStep ??= setImmediate(() => this.#step());
  }

  #step(): void {
    if (this.#isClosed) return;
    this.#nextStep = undefined;
    const events = this.#events.take();
    for (const it of this.#replicas) it.step(events);
    this.#send();
    this.#report();
    if (this.table !== null && performance.now() >= this.#saveAtMs) void this.#savePositions();
    if (this.#replicas.some(({ isBusy }) => isBusy)) this.#wake();
  }

  #send(): void {
    if (
      this.table === null ||
      this.#isStored ||
      this.#sent !== null ||
      performance.now() < this.#sendAtMs
    )
      return;
    const waiting = this.#replicas.filter(({ maySend }) => maySend);
    const replica = waiting[this.#sequence % waiting.length];
    const rows = replica?.merge.take(batchElementsMax) ?? new Map();
    const bootIndex = replica?.takeLoadEnd();
    if (replica && rows.size === 0) this.#wake();
    const declared = this.#replicas.map(({ id }) => id);
    if (
      rows.size === 0 &&
      bootIndex === undefined &&
      declared.join() === (this.table.writers.get(this.node)?.declared.join() ?? '')
    )
      return;
    const batch: SetBatch = {
      ...{ node: this.node, run: this.#run, sequence: ++this.#sequence, declared },
      ...{ atMs: Math.floor(performance.now() + this.offsetMs), wallMs: Date.now() },
      ...{ set: replica?.id ?? '', bootIndex, knowsSources: true },
      rows: new Uint8Array(encodeRows(rows)),
    };
    this.#sent = { batch, merge: replica?.merge, atMs: performance.now() };
    this.#post({ kind: 'propose', batch });
  }

  #report(): void {
    const message = {
      kind: 'reports',
      reports: this.#replicas.map(({ report }) => report),
      index: this.index,
    } as const;
    const text = JSON.stringify(message);
    if (text !== this.#reported) this.#post(message);
    this.#reported = text;
  }

  async #verify(timeoutMs: number): Promise<void> {
    const startMs = performance.now();
    let waiting = this.#replicas;
    for (const it of waiting) it.dumpSoon();
    this.#wake();
    do {
      await delay(5);
      waiting = waiting.filter((it) => !it.isSettledSince(startMs));
    } while (waiting.length > 0 && performance.now() - startMs < timeoutMs);
    const counts = this.#replicas.map(({ name, merge }) => ({
      name,
      elements: merge.known.size,
      ...merge.differences(performance.now()),
    }));
    this.#post({ kind: 'verified', counts });
  }
}
