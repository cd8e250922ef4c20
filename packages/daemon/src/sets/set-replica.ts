import {
  elementWritesMax,
  Ipset,
  type KernelSet,
  NetlinkError,
  type NftEvent,
  NftSet,
  type SetFacts,
} from '@raftwall/netlink';
import { type Origin, SetMerge, type SetTable, setId, setLimits } from '@raftwall/replicator/sets';
import { faultOf, openSet } from './kernel-sets.ts';
import { SetDump } from './set-dump.ts';
import type { SetFault, SetReport } from './set-messages.ts';
import type { SetPosition } from './set-positions.ts';
import { SetWriter } from './set-writer.ts';

/** What the sets of a firewall share. */
export interface SetContext {
  readonly node: string;
  readonly boot: string;
  /** null until the node has caught up. */
  readonly table: SetTable | null;
  readonly index: number;
  readonly offsetMs: number;
  /** By the index of an ipset. */
  readonly ruleDeletedAtMs: ReadonlyMap<number, number>;
  /** The time between two dumps. */
  intervalOf(replica: SetReplica): number;
}

const describeMs = 1_000;
/** A set that is removed within this time after a flush was not flushed on purpose. */
const flushHoldMs = 2_000;
/** An ipset can only be destroyed after its rules. */
const reloadMs = 5_000;

/** Keeps one set of this kernel and the log in sync. */
export class SetReplica {
  readonly name: string;
  position: SetPosition;
  merge = new SetMerge();
  facts: SetFacts | null = null;
  /** When the last complete dump began. */
  dumpedAtMs = Number.NEGATIVE_INFINITY;
  readonly #context: SetContext;
  readonly #kernel: KernelSet;
  #writer: SetWriter;
  /** `watching`: the set is read, but not merged with the log yet. */
  #stage: 'unusable' | 'reading' | 'watching' | 'joined' = 'unusable';
  #type = '';
  #hasJoined = false;
  #dump: SetDump | null = null;
  #costsMs: readonly number[] = [];
  #describeAtMs = 0;
  #dumpAtMs = 0;
  #emptiedAtMs = Number.NEGATIVE_INFINITY;
  /** Of an ipset. A reload may give it another index. */
  #ruleDeletedAtMs = Number.NEGATIVE_INFINITY;
  #trouble: string | null = null;

  constructor(name: string, position: SetPosition | undefined, context: SetContext) {
    this.name = name;
    this.position = position ?? { boot: '', instance: '', index: 0 };
    this.#context = context;
    this.#kernel = openSet(name);
    this.#writer = new SetWriter(this.#kernel, this.merge);
  }

  /** A missing set keeps its type, so that the log keeps its elements. */
  get id(): string {
    const { table, node } = this.#context;
    return setId(this.name, this.#type || (table?.typeOn(node, this.name) ?? ''));
  }

  /** The cheaper of the last two dumps, because one may have been preempted. */
  get costMs(): number {
    return this.#costsMs.length === 0 ? 0 : Math.min(...this.#costsMs);
  }

  get isBusy(): boolean {
    const isDue = this.#stage !== 'unusable' && this.#dumpAtMs === 0;
    return isDue || this.#dump !== null || (this.#stage === 'joined' && this.merge.dirty.size > 0);
  }

  get maySend(): boolean {
    return this.#stage === 'joined' && this.merge.hasUnsent && !this.#isFlushHeld;
  }

  get report(): SetReport {
    const fault = this.#fault;
    const backlog = this.merge.dirty.size - this.#writer.failures;
    return {
      ...{ name: this.name, type: this.#type, elements: this.merge.known.size, fault },
      pollMs: this.facts?.needsPolling ? Math.round(this.#context.intervalOf(this)) : null,
      isLoading: fault === null && (this.#stage !== 'joined' || backlog > elementWritesMax),
    };
  }

  /** Whether the kernel as of that time is in the log, and the log in the kernel. */
  isSettledSince(atMs: number): boolean {
    if (this.#stage !== 'joined') return this.#fault !== null;
    return this.dumpedAtMs >= atMs && this.merge.isSettled;
  }

  /** A dump counts the elements that the table has refused. */
  onTableFull(): void {
    if (this.#trouble === null) this.dumpSoon();
  }

  dumpSoon(): void {
    [this.#dumpAtMs, this.#describeAtMs] = [0, 0];
  }

  /** @param events since the last step; null if some were lost */
  step(events: readonly NftEvent[] | null): void {
    try {
      this.#step(events);
    } catch (error) {
      if (!(error instanceof NetlinkError)) throw error;
      this.#trouble = `is not replicated: ${error.message}`;
      this.#dump = null;
      this.#restart('unusable');
      this.#describeAtMs = performance.now() + describeMs;
    }
  }

  close(): void {
    this.#kernel.close();
  }

  /** The check after the hold counts, and not the time alone. */
  get #isFlushHeld(): boolean {
    return this.#describeAtMs - describeMs < this.#emptiedAtMs + flushHoldMs;
  }

  get #fault(): SetFault | null {
    const { failures, cause } = this.#writer;
    const text = this.#trouble ?? (failures > 0 ? `lacks ${failures} changes: ${cause}` : null);
    return text === null ? faultOf(this.facts) : { code: 'set-incomplete', text };
  }

  #step(events: readonly NftEvent[] | null): void {
    const kernel = this.#kernel;
    const deletedAtMs = kernel instanceof Ipset && this.#context.ruleDeletedAtMs.get(kernel.index);
    if (deletedAtMs) this.#ruleDeletedAtMs = Math.max(this.#ruleDeletedAtMs, deletedAtMs);
    const isAffected = kernel instanceof NftSet && kernel.isAffectedBy(events);
    const changes =
      isAffected && events && this.#stage !== 'unusable' ? kernel.elementEvents(events) : [];
    const isDumped = this.#dump !== null && this.#dump.state !== 'running';
    const hasWrites = this.#stage === 'joined' && this.merge.dirty.size > 0;
    const hasWaited = this.#isFlushHeld && performance.now() >= this.#emptiedAtMs + flushHoldMs;
    // Whatever was read, or is to be written, must belong to the set that was merged.
    if (
      isAffected ||
      isDumped ||
      hasWrites ||
      hasWaited ||
      performance.now() >= this.#describeAtMs
    ) {
      if (this.#describe()) return;
    }
    const wasEmpty = this.merge.known.size === 0;
    if (isAffected && events === null) this.#dumpAtMs = 0;
    if (this.#stage !== 'reading' || this.#dump?.isVoid === false) this.#takeEvents(changes);
    this.#advanceDump();
    if (this.merge.known.size > 0) this.#emptiedAtMs = Number.NEGATIVE_INFINITY;
    else if (!wasEmpty) this.#emptiedAtMs = performance.now();
    if (this.#stage === 'watching') this.#join();
    else if (this.#stage === 'joined') this.#write(hasWrites);
  }

  /** @returns whether it is another set now */
  #describe(): boolean {
    const [before, facts, nowMs] = [this.facts, this.#kernel.describe(), performance.now()];
    const isUsable = faultOf(facts) === null;
    const isSameType = facts?.type === before?.type;
    const isSame =
      isSameType &&
      facts?.instance === before?.instance &&
      isUsable === (this.#stage !== 'unusable');
    this.facts = facts;
    if (!isUsable) this.#trouble = null;
    if (facts?.needsPolling !== before?.needsPolling) this.#dumpAtMs = 0;
    if (!isSame) {
      const isSwapped =
        isUsable && isSameType && facts!.mayBeSwapped && nowMs - this.#ruleDeletedAtMs > reloadMs;
      if (this.#dump !== null) this.#dump.isVoid = true;
      this.#dumpAtMs = 0;
      if (!isSwapped || this.#stage === 'unusable')
        this.#restart(isUsable ? 'reading' : 'unusable');
    }
    this.#describeAtMs = nowMs + describeMs;
    return !isSame;
  }

  #restart(stage: 'reading' | 'unusable'): void {
    if (this.#isFlushHeld) this.merge.cancelDeletes();
    this.merge.leave();
    if (this.facts !== null && this.facts.type !== this.#type)
      [this.merge, this.#type] = [new SetMerge(), this.facts.type];
    // `ipset restore` brings the old instance back, with elements of any age.
    if (stage === 'reading' && this.#hasJoined && this.facts?.instance === this.position.instance)
      this.position = { ...this.position, boot: '' };
    this.#writer = new SetWriter(this.#kernel, this.merge);
    this.#stage = stage;
  }

  #takeEvents(changes: ReturnType<NftSet['elementEvents']>): void {
    const [merge, nowMs] = [this.merge, performance.now()];
    for (const { isAdded, isOwn, elements } of changes) {
      for (const [key, element] of elements) {
        this.#dump?.changed.add(key);
        if (isOwn) merge.onEcho(key, isAdded ? element : null);
        else if (isAdded) merge.see(key, element, nowMs);
        else merge.lose(key, nowMs, element);
      }
    }
  }

  #advanceDump(): void {
    const dump = this.#dump;
    if (dump === null) {
      if (this.#stage === 'unusable' || performance.now() < this.#dumpAtMs) return;
      [this.#dump, this.#dumpAtMs] = [
        new SetDump(this.#kernel, this.merge),
        Number.POSITIVE_INFINITY,
      ];
    } else if (dump.state === 'running') dump.advance();
    else {
      this.#dump = null;
      if (dump.isVoid) return;
      this.#trouble = this.#takeDump(dump);
      this.#costsMs = [...this.#costsMs.slice(-1), dump.costMs];
      this.dumpedAtMs = dump.startMs;
      this.#dumpAtMs = Math.min(this.#dumpAtMs, dump.startMs + this.#context.intervalOf(this));
    }
  }

  /** @returns why elements are not replicated */
  #takeDump(dump: SetDump): string | null {
    const { table, offsetMs } = this.#context;
    const limit = `the limit for all sets is ${setLimits.elements} elements or ${setLimits.bytes >> 20} MiB`;
    if (dump.state === 'too-large') {
      this.#restart('reading');
      return `is too large to be replicated: ${limit}`;
    }
    // An ipset that is restored from a file looks like the old one. Only the deletion of its rules shows the reload.
    const isReloaded = this.#ruleDeletedAtMs > this.dumpedAtMs;
    if (isReloaded && this.#stage !== 'reading' && dump.hasLosses) {
      this.#restart('reading');
      this.dumpSoon();
      return null;
    }
    if (this.#stage === 'reading') {
      dump.load();
      this.#stage = 'watching';
    } else dump.compare();
    const startMs = performance.now();
    const refused = this.merge.offerRefused(
      table?.hasCapacity(startMs + offsetMs) ?? false,
      startMs,
    );
    dump.costMs += performance.now() - startMs;
    return refused === 0 ? null : `has ${refused} elements that are not replicated: ${limit}`;
  }

  #join(): void {
    const { table, offsetMs, boot, node } = this.#context;
    if (table?.typeOn(node, this.name) !== this.#type) return;
    const { instance, index } = this.position;
    const stored = table.sets.get(this.id)!;
    const isSame = instance !== '' && instance === this.facts?.instance;
    const kind: Origin['kind'] =
      this.position.boot !== boot ? 'booted' : isSame ? 'same' : 'reloaded';
    this.merge.offsetMs = offsetMs;
    this.merge.join(stored, { kind, index }, performance.now(), (keys) =>
      this.#kernel.confirmAbsent(keys),
    );
    this.#stage = 'joined';
    this.#hasJoined = true;
  }

  #write(hasWrites: boolean): void {
    const { boot, index } = this.#context;
    for (const key of hasWrites ? this.#writer.write() : []) this.#dump?.changed.add(key);
    if (this.merge.dirty.size + this.#writer.failures === 0)
      this.position = { boot, index, instance: this.facts!.instance };
    this.#writer.retry();
  }
}
