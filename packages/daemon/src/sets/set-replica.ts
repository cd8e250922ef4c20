import {
  type ElementEvents,
  elementWritesMax,
  Ipset,
  type KernelSet,
  NetlinkError,
  type NftEvent,
  NftSet,
  type SetFacts,
} from '@raftwall/netlink';
import { SetMerge, type SetTable, setId, setLimits } from '@raftwall/replicator/sets';
import type { SetFault, SetReport } from '../health/sets/set-report.ts';
import { takeElements } from './element-events.ts';
import { IpsetReloads, type IpsetRules } from './ipset-reloads.ts';
import { faultOf, openSet } from './kernel-sets.ts';
import { LoadWatch, quiet } from './load-watch.ts';
import { SetDump } from './set-dump.ts';
import { SetOrigin } from './set-origin.ts';
import type { SetPosition } from './set-positions.ts';
import { SetWriter } from './set-writer.ts';
import type { ChangeStore } from './uncommitted/change-store.ts';

/** What the sets of a firewall share. */
export interface SetContext extends IpsetRules {
  readonly node: string;
  readonly boot: string;
  /** null until the node has caught up, or has given up waiting for a quorum. */
  readonly table: SetTable | null;
  readonly index: number;
  readonly offsetMs: number;
  readonly hasQuorum: boolean;
  readonly store: Pick<ChangeStore, 'restore' | 'troubleOf'>;
  /** The time between two dumps. */
  intervalOf(replica: SetReplica): number;
  warn(message: string): void;
}

const describeMs = 1_000;
/** A set that is removed within this time after a flush was not flushed on purpose. */
const flushDeferralMs = 2_000;
/** The deletes of one flush arrive within this time. */
const flushMs = 500;

/** Keeps one set of this kernel and the log in sync. */
export class SetReplica {
  readonly name: string;
  readonly origin: SetOrigin;
  merge = new SetMerge();
  facts: SetFacts | null = null;
  /** When the last complete dump began. */
  dumpedAtMs = Number.NEGATIVE_INFINITY;
  lackedChanges = 0;
  readonly #context: SetContext;
  readonly #kernel: KernelSet;
  /** null for an nftables set, whose events show a reload. */
  readonly #reloads: IpsetReloads | null;
  #writer: SetWriter;
  /** `watching`: the set is read, but not merged with the log yet. */
  #stage: 'unusable' | 'reading' | 'watching' | 'joined' = 'unusable';
  #type: string;
  #wasSwapped = false;
  /** The last dump has found the very keys that were known. A single dump proves nothing, because it can skip elements. */
  #areKeysConfirmed = false;
  #dump: SetDump | null = null;
  #costsMs: readonly number[] = [];
  #describeAtMs = 0;
  #dumpAtMs = 0;
  #emptiedAtMs = Number.NEGATIVE_INFINITY;
  #trouble: string | null = null;

  constructor(name: string, position: SetPosition | undefined, context: SetContext) {
    this.name = name;
    this.#context = context;
    this.#kernel = openSet(name);
    this.#reloads = this.#kernel instanceof Ipset ? new IpsetReloads(this.#kernel, context) : null;
    this.#type = context.store.restore(name, this.merge);
    this.origin = new SetOrigin(context.node, this.#kernel, position);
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

  get isPolled(): boolean {
    return this.facts?.needsPolling === true;
  }

  get isBusy(): boolean {
    if (this.facts?.isRefilling) return false;
    const isDue = this.#stage !== 'unusable' && this.#dumpAtMs === 0;
    return isDue || this.#dump !== null || (this.#stage === 'joined' && this.merge.dirty.size > 0);
  }

  get maySend(): boolean {
    const hasUnsent = this.merge.hasUnsent || this.origin.loadEnd !== undefined;
    return this.#stage === 'joined' && hasUnsent && !this.#isFlushDeferred;
  }

  get report(): SetReport {
    const fault = this.#fault;
    const backlog = this.merge.dirty.size - this.#writer.failures;
    return {
      ...{ name: this.name, type: this.#type, elements: this.merge.known.size, fault },
      pollMs: this.isPolled ? Math.round(this.#context.intervalOf(this)) : null,
      isLoading: fault === null && (this.#stage !== 'joined' || backlog > elementWritesMax),
      hasBacklog: backlog > 0,
      unsaved: this.#context.store.troubleOf(this.id),
      lackedChanges: this.lackedChanges,
      risksSwaps: this.#wasSwapped && this.facts?.isLockedByDump,
    };
  }

  /** Whether the kernel as of that time is in the log, and the log in the kernel. Without a quorum: whether it was read. */
  isSettledSince(atMs: number): boolean {
    if (!this.#context.hasQuorum && this.dumpedAtMs >= atMs) return true;
    if (this.#stage !== 'joined') return this.#fault !== null;
    return this.dumpedAtMs >= atMs && this.merge.isSettled && !this.maySend;
  }

  takeLoadEnd(): number | undefined {
    const index = this.merge.hasUnsent ? undefined : this.origin.loadEnd;
    if (index !== undefined) this.origin.loadEnd = undefined;
    return index;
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

  /** The check after the deferral counts, and not the time alone. */
  get #isFlushDeferred(): boolean {
    return this.#describeAtMs - describeMs < this.#emptiedAtMs + flushDeferralMs;
  }

  /** Only its header shows the steps of a script on an ipset. After an error, the next check waits. */
  get #isHeaderWatched(): boolean {
    return this.#reloads !== null && (this.#stage !== 'unusable' || this.#trouble === null);
  }

  /** A dump that nobody has asked for must not delay packets. */
  get #nextSource(): 'kernel' | 'events' {
    const isRequested = this.#dumpAtMs === 0;
    const areEventsEnough = this.#areKeysConfirmed && !this.isPolled;
    return this.facts?.isDumpBlocking && areEventsEnough && !isRequested ? 'events' : 'kernel';
  }

  get #fault(): SetFault | null {
    const { failures, cause } = this.#writer;
    const text = this.#trouble ?? (failures > 0 ? `lacks ${failures} changes: ${cause}` : null);
    return text === null ? faultOf(this.facts) : { code: 'set-incomplete', text };
  }

  #step(events: readonly NftEvent[] | null): void {
    const kernel = this.#kernel;
    if (!this.#isFlushDeferred) this.merge.changes.confirmDeletes(performance.now() - flushMs);
    const isAffected = kernel instanceof NftSet && kernel.isAffectedBy(events);
    const announced = this.#takeEvents(isAffected && events ? kernel.elementEvents(events) : []);
    const isDumped = this.#dump !== null && this.#dump.state !== 'running';
    const hasWrites = this.#stage === 'joined' && this.merge.dirty.size > 0;
    const hasWaited =
      this.#isFlushDeferred && performance.now() >= this.#emptiedAtMs + flushDeferralMs;
    // Whatever was read, or is to be written, must belong to the set that was merged.
    if (
      isAffected ||
      isDumped ||
      hasWrites ||
      hasWaited ||
      this.#isHeaderWatched ||
      performance.now() >= this.#describeAtMs
    ) {
      if (this.#describe(announced) || this.facts?.isRefilling) return;
    }
    if (isAffected && events === null) this.#dumpAtMs = 0;
    this.#advanceDump();
    if (this.#stage === 'watching') this.#join();
    else if (this.#stage === 'joined') this.#write(hasWrites);
  }

  /** @param announced the load that the events have just shown @returns whether it is another set now */
  #describe(announced: LoadWatch | null): boolean {
    const [before, facts, nowMs] = [this.facts, this.#kernel.describe(), performance.now()];
    const isUsable = faultOf(facts) === null;
    const isSameType = facts?.type === before?.type;
    const isSameSet = isSameType && facts?.instance === before?.instance;
    const isSame = isSameSet && isUsable === (this.#stage !== 'unusable');
    const isReplaced = !isSameSet && isUsable && isSameType && this.#stage !== 'unusable';
    this.facts = facts;
    this.#followIpset(before);
    if (!isUsable) this.#trouble = null;
    if (facts?.needsPolling !== before?.needsPolling) this.#dumpAtMs = 0;
    if (!isSame || facts?.isRefilling) this.#voidDump();
    if (isReplaced && facts!.mayBeSwapped && !this.#reloads!.mayBeReloaded())
      this.#wasSwapped = true;
    else if (!isSame) {
      if (facts === null || this.#kernel instanceof Ipset) this.#onRemoved();
      if (this.origin.load !== null && !isSameSet)
        this.origin.load = announced ?? new LoadWatch('watched');
      this.#restart(isUsable ? 'reading' : 'unusable');
    }
    this.origin.load ??= new LoadWatch('found');
    if (facts !== null) this.origin.load.onDescribed(facts);
    this.#describeAtMs = nowMs + describeMs;
    return !isSame;
  }

  /** A delete that no dump has seen before a reload is undone. So a small set is dumped as soon as it shrinks. */
  #followIpset(before: SetFacts | null): void {
    const { ipset, isLockedByDump } = this.facts ?? {};
    this.#reloads?.onDescribed(ipset?.isUsed ?? false);
    if (ipset === undefined || this.#stage !== 'joined' || this.#dump !== null) return;
    const hasShrunk = ipset.size < (before?.ipset?.size ?? 0) && !isLockedByDump;
    if (hasShrunk || this.#reloads!.needsDump) this.#dumpAtMs = 0;
  }

  #voidDump(): void {
    if (this.#dump !== null) this.#dump.isVoid = true;
    this.#dumpAtMs = 0;
  }

  #onRemoved(): void {
    if (this.#isFlushDeferred) this.merge.cancelDeletes();
  }

  #onCreated(load: LoadWatch): void {
    this.origin.load = load;
    this.#voidDump();
    if (this.#stage !== 'unusable') this.#restart('reading');
  }

  #restart(stage: 'reading' | 'unusable'): void {
    this.merge.leave();
    if (this.facts !== null && this.facts.type !== this.#type)
      [this.merge, this.#type] = [new SetMerge(), this.facts.type];
    this.#writer = new SetWriter(this.#kernel, this.merge);
    this.#stage = stage;
    this.#areKeysConfirmed = false;
  }

  #noteSize(wasEmpty: boolean): void {
    if (this.merge.known.size > 0) this.#emptiedAtMs = Number.NEGATIVE_INFINITY;
    else if (!wasEmpty) this.#emptiedAtMs = performance.now();
  }

  /** @returns the last load among them */
  #takeEvents(runs: readonly ElementEvents[]): LoadWatch | null {
    const before = this.origin.load;
    for (const [at, run] of runs.entries()) {
      if (run.kind === 'elements') this.origin.load?.onElements(run);
      if (run.kind === 'removed') this.#onRemoved();
      else if (run.kind !== 'elements')
        this.#onCreated(LoadWatch.after(run, this.#context.table?.sets.get(this.id)));
      else if (run.type === this.#type && this.#stage !== 'unusable' && run.unsupported === null) {
        for (const key of run.elements.keys()) this.#dump?.changed.add(key);
        takeElements(this.merge, this.#kernel, run, runs[at - 1]);
        if (!run.isOwn) this.#noteSize(run.isAdded);
      }
    }
    return this.origin.load === before ? null : this.origin.load;
  }

  #advanceDump(): void {
    const dump = this.#dump;
    if (dump === null) {
      if (this.#stage === 'unusable' || performance.now() < this.#dumpAtMs) return;
      const source = this.#nextSource;
      this.#dumpAtMs = performance.now();
      if (this.#kernel.mayDump?.() === false) return;
      this.#dump = new SetDump(this.#kernel, this.merge, source);
      this.#dump.isProtected = this.#reloads?.isProtected ?? false;
      this.#dumpAtMs = Number.POSITIVE_INFINITY;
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
    const isJoined = this.#stage === 'joined';
    this.#areKeysConfirmed = isJoined && !dump.hasOtherKeys;
    // An ipset that is restored from the output of `ipset save` has the seed of the old one.
    const reloads = isJoined ? this.#reloads : null;
    if (reloads !== null && !this.#areKeysConfirmed && reloads.mayBeReloaded()) {
      this.#onRemoved();
      this.#onCreated(new LoadWatch('suspected'));
      return null;
    }
    if (this.#stage === 'reading') {
      dump.load();
      this.#stage = 'watching';
    } else {
      const wasEmpty = this.merge.known.size === 0;
      dump.compare();
      this.#noteSize(wasEmpty);
    }
    if (dump.isProtected) reloads?.onKnown(dump.startMs);
    this.origin.load!.onDumped(this.merge.known, this.facts!);
    const startMs = performance.now();
    const refused = this.merge.offerRefused(
      table?.hasCapacity(startMs + offsetMs) ?? false,
      startMs,
    );
    dump.costMs += performance.now() - startMs;
    return refused === 0 ? null : `has ${refused} elements that are not replicated: ${limit}`;
  }

  #join(): void {
    const { table, offsetMs, node, hasQuorum } = this.#context;
    const [merge, kernel, nowMs] = [this.merge, this.#kernel, performance.now()];
    const load = this.origin.load!.result(
      merge.known,
      kernel instanceof Ipset ? this.dumpedAtMs : nowMs,
      this.facts!,
    );
    if (load === null && this.#dump === null)
      this.#dumpAtMs = Math.min(this.#dumpAtMs, this.dumpedAtMs + quiet.ms);
    if (load === null || table === null) return;
    // Without a quorum, a set that is new to the log cannot wait for its declaration.
    if (hasQuorum && table.typeOn(node, this.name) !== this.#type) return;
    const stored = table.sets.get(this.id) ?? { rows: new Map(), forgottenIndex: 0 };
    merge.offsetMs = offsetMs;
    const unknown = this.origin.join(merge, stored, load, this.#position);
    if (unknown > 0) this.#context.warn(keptText(this.name, unknown));
    this.#reloads?.onJoined();
    [this.#stage, this.#emptiedAtMs] = ['joined', Number.NEGATIVE_INFINITY];
  }

  get #position(): SetPosition {
    const { boot, index } = this.#context;
    return { boot, index, instance: this.facts!.instance };
  }

  #write(hasWrites: boolean): void {
    for (const key of hasWrites ? this.#writer.write() : []) this.#dump?.changed.add(key);
    if (this.merge.dirty.size + this.#writer.failures === 0) this.origin.position = this.#position;
    this.#writer.retry();
  }
}

function keptText(name: string, count: number): string {
  return (
    `The reloaded set ${name} lacks elements that may be bans, so they are put back (elements: ${count}). ` +
    'If you have removed one from your ruleset file, delete it from the set too.'
  );
}
