import {
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  PROBE_WORDS_MAX,
} from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import type { Domain } from '../../flows/domain.ts';
import { replyKeyOf } from '../../flows/flow-place.ts';
import { isClosingTcp } from '../../flows/flow-progress.ts';
import { SlotFlag } from '../../flows/local-flag.ts';
import { copyOfFlow } from '../../flows/packed-flows.ts';
import { countBy, type ReplicatorCounters } from '../../metrics.ts';
import { type Hold, isEstablishedTcp } from '../../path/hold.ts';
import {
  attributesRefused,
  isInjectable,
  namesOfRefused,
  refusedAttributes,
  refusedFlags,
} from '../../path/refused-attributes.ts';
import type { Room } from '../../path/room.ts';
import type { InjectionMode } from '../../ports.ts';
import { Errno, type KernelBatch, type NodeKernel } from '../../ports.ts';
import { Collisions } from './collisions.ts';
import type { OutlivedEntries } from './outlived-entries.ts';

/** Rows by key, and the local flags beside each row. */
export interface InjectedTable {
  findProbe(key: FlowKeyProbe): number;
  find(flow: FlowFields): number;
  /** A flow whose reply tuple is this key, or -1. */
  findOpposite(key: FlowKeyProbe): number;
  readProbe(slot: number, into: FlowKeyProbe): FlowKeyProbe;
  nowMs(): number;
  read(slot: number, into: FlowFields, nowMs?: number): void;
  localFlags(slot: number): number;
  setLocalFlags(slot: number, flags: number): void;
  /** Log index of the last change of the row. */
  localIndex(slot: number): number;
}

export interface InjectorDependencies {
  readonly kernel: NodeKernel;
  readonly table: InjectedTable;
  readonly domain: Domain;
  readonly hold: Hold;
  readonly room: Room;
  readonly counters: ReplicatorCounters;
  readonly errnoName: (errno: number) => string;
  readonly mode: () => InjectionMode;
  /** A dump of the kernel is being compared with the table. */
  readonly isComparing: () => boolean;
  /** Whether packets may use this standby's entries. */
  readonly isForwarding?: () => boolean;
  readonly onAhead?: (entry: FlowFields) => void;
  readonly defer: (slot: number) => void;
  readonly outlived: OutlivedEntries;
  /** The flow is to be sent once more, in its turn. */
  readonly enqueue: (slot: number) => void;
  readonly restore: (slot: number) => void;
  readonly deleteKernelEntry: (flow: FlowFields) => void;
}

const Verb = { create: 1, update: 2, delete: 3, rearm: 4, excuse: 5 } as const;

/**
 * Turns flow keys into one send to the kernel and its answers into what is known of the rows. What is sent of a flow is
 * read from the table when its turn comes, and only if the mode of that moment allows it (rule K11).
 */
export class Injector {
  readonly #dependencies: InjectorDependencies;
  readonly #collisions: Collisions;
  readonly #flow = new FlowRecord();
  readonly #probe = new FlowKeyProbe();
  /** Of each message in flight, by position: the key, to find its row again when the results are in, and what was sent of it. */
  readonly #keys: Uint32Array;
  readonly #attributes: Uint16Array;
  readonly #verbs: Uint8Array;
  readonly #batch: KernelBatch;
  /** TCP flows of the batch that get a short timeout. */
  #shortened: FlowRecord[] = [];
  /** Creates of the batch, each with a place in the kernel taken for it. */
  #creates = 0;
  /** When the batch was begun, by the table's clock. */
  #begunMs = 0;

  constructor(options: { readonly batchMessagesMax: number }, dependencies: InjectorDependencies) {
    this.#dependencies = dependencies;
    // The last flow of a batch may take three messages.
    const messagesMax = options.batchMessagesMax + 2;
    this.#keys = new Uint32Array(messagesMax * PROBE_WORDS_MAX);
    this.#attributes = new Uint16Array(messagesMax);
    this.#verbs = new Uint8Array(messagesMax);
    this.#batch = dependencies.kernel.newRequests();
    this.#collisions = new Collisions({
      ...dependencies,
      mayDelete: () => dependencies.mode() === 'standby',
      isAddOnly: () => dependencies.mode() === 'addOnly',
      isTruth: () => dependencies.mode() === 'active',
      onFound: (slot) => this.#markInKernel(slot, true),
    });
  }

  /** Messages that wait for `send`. */
  get count(): number {
    return this.#batch.count;
  }

  /** Starts an empty batch. */
  begin(): void {
    this.#batch.reset();
    this.#shortened = [];
    this.#begunMs = this.#dependencies.table.nowMs();
    // Of a batch that was never sent.
    this.#releaseRoom();
    this.#dependencies.room.beginBatch();
  }

  addDelete(key: FlowKeyProbe): void {
    const { mode, outlived } = this.#dependencies;
    key.unpack(this.#flow);
    const mayDelete =
      mode() === 'standby' || (mode() === 'addOnly' && outlived.mayDelete(this.#flow));
    if (!mayDelete || this.#isOtherWay(key)) return;
    this.#flow.attributes = 0;
    this.#note(Verb.delete, key);
    this.#batch.delete(this.#flow);
  }

  /** The kernel looks among the tuples of both directions: it would delete the flow that has come back the other way. */
  #isOtherWay(ended: FlowKeyProbe): boolean {
    const { table } = this.#dependencies;
    const slot = table.findOpposite(ended);
    return slot >= 0 && (table.localFlags(slot) & SlotFlag.inKernel) !== 0;
  }

  addUpsert(key: FlowKeyProbe): void {
    const { table, domain, hold, mode } = this.#dependencies;
    const slot = table.findProbe(key);
    if (slot < 0) return;
    const flags = table.localFlags(slot);
    const done = SlotFlag.queued | SlotFlag.restored | SlotFlag.frozen;
    table.setLocalFlags(slot, (flags & ~done) | SlotFlag.sent);
    const exists = (flags & SlotFlag.inKernel) !== 0;
    if (!mayUpsert(mode(), flags)) return;
    const sent = this.#read(slot);
    if (!domain.contains(sent)) return;
    if (!isInjectable(sent)) {
      // A short connection may close before its offsets are read, and then needs none.
      if (!isClosingTcp(sent)) this.#dependencies.counters.incomplete += 1;
      return;
    }
    if (!exists && !this.#takeRoom(sent)) return;
    sent.attributes &= ~attributesRefused(flags);
    const inject = {
      timeoutSeconds: mode() === 'active' ? hold.rearmedSeconds(sent) : hold.timeoutSeconds(sent),
      withStatus: (flags & SlotFlag.statusRefused) === 0,
    };
    const isReplaced = (flags & SlotFlag.frozen) !== 0;
    if (isReplaced) this.#addDeletes(key, sent);
    const isUpdate = exists && !isReplaced;
    this.#note(isUpdate ? Verb.update : Verb.create, key);
    if (isUpdate) this.#batch.update(withMark(sent), inject);
    else this.#batch.create(sent, inject);
  }

  /** In one send with the create, so that packets hardly ever find the tuples free. */
  #addDeletes(key: FlowKeyProbe, row: FlowFields): void {
    const { mode, outlived } = this.#dependencies;
    const strays =
      mode() === 'addOnly' ? [replyKeyOf(row)].filter((it) => outlived.mayDelete(it)) : [];
    for (const entry of [row, ...strays]) {
      this.#note(Verb.delete, key);
      this.#batch.delete(entry);
    }
  }

  #takeRoom(flow: FlowFields): boolean {
    const hasRoom = this.#dependencies.room.take(flow);
    if (hasRoom) this.#creates += 1;
    return hasRoom;
  }

  #releaseRoom(): void {
    this.#dependencies.room.noteAnswered(this.#creates);
    this.#creates = 0;
  }

  /** Ends the hold of a flow whose packets this node sees (rule K14). */
  addRearm(key: FlowKeyProbe): void {
    const { table, hold, mode } = this.#dependencies;
    const slot = table.findProbe(key);
    if (slot < 0 || (mode() !== 'active' && mode() !== 'addOnly')) return;
    const sent = this.#read(slot);
    this.#note(Verb.rearm, key);
    this.#batch.touch(sent, hold.rearmedSeconds(sent));
    if (sent.protocol !== Protocol.tcp || isEstablishedTcp(sent)) return;
    this.#shortened.push(copyOfFlow(sent));
  }

  /** Excuses an entry of this kernel's own from the TCP window check: rule K10 lets it, for nothing else of it changes. */
  addExcuse(key: FlowKeyProbe): void {
    const { table, domain, mode } = this.#dependencies;
    const slot = table.findProbe(key);
    if (slot < 0 || mode() === 'blocked') return;
    const sent = this.#read(slot);
    if (!domain.contains(sent)) return;
    this.#note(Verb.excuse, key);
    this.#batch.excuseWindows(sent);
  }

  async send(): Promise<void> {
    const batch = this.#batch;
    if (batch.count === 0) return;
    const { kernel, table } = this.#dependencies;
    const results = await kernel.request(batch).finally(() => this.#releaseRoom());
    const collided: FlowRecord[] = [];
    for (let position = 0; position < batch.count; position += 1) {
      const slot = table.findProbe(this.#probe.load(this.#keys, position * PROBE_WORDS_MAX));
      // Nothing is to be made room for where the row has gone meanwhile.
      if (!this.#onResult(position, slot, results[position]!) || slot < 0) continue;
      const flow = new FlowRecord();
      table.read(slot, flow);
      collided.push(flow);
    }
    if (collided.length > 0) await this.#collisions.resolve(collided);
    if (this.#shortened.length > 0) await this.#extendEstablished(this.#shortened);
  }

  /** Netlink has no conditional update. A connection that was established just before it got a short timeout would expire when idle. */
  async #extendEstablished(shortened: readonly FlowRecord[]): Promise<void> {
    const { kernel, hold } = this.#dependencies;
    const batch = this.#batch;
    batch.reset();
    await kernel.lookup(shortened, 'original', (_, entry) => {
      if (isEstablishedTcp(entry)) batch.touch(entry, hold.rearmedSeconds(entry));
    });
    if (batch.count > 0) await kernel.request(batch);
  }

  #read(slot: number): FlowRecord {
    this.#dependencies.table.read(slot, this.#flow, this.#begunMs);
    return this.#flow;
  }

  /** Before the message of `#flow` is added. */
  #note(verb: number, key: FlowKeyProbe): void {
    const position = this.#batch.count;
    this.#verbs[position] = verb;
    this.#attributes[position] = this.#flow.attributes;
    key.store(this.#keys, position * PROBE_WORDS_MAX);
  }

  /** Whether the create found something in its way. */
  #onResult(position: number, slot: number, errno: number): boolean {
    const { counters, errnoName } = this.#dependencies;
    const verb = this.#verbs[position]!;
    const attributes = this.#attributes[position]!;
    if (errno === Errno.none) this.#onDone(verb, slot);
    else if (errno === Errno.eagain) {
      if (verb <= Verb.update && slot >= 0) this.#dependencies.defer(slot);
    } else if (verb === Verb.create && errno === Errno.eexist) return true;
    else if (verb >= Verb.rearm && errno === Errno.enoent) return false;
    else if (verb === Verb.delete && errno === Errno.enoent) {
      if (slot >= 0) this.#markInKernel(slot, false);
    } else if (slot < 0 || verb > Verb.update || !this.#sendsAgain(verb, slot, errno, attributes)) {
      countBy(counters.kernelFailures, errnoName(errno));
    }
    return false;
  }

  #onDone(verb: number, slot: number): void {
    const { counters, table, isComparing } = this.#dependencies;
    if (verb === Verb.create) counters.kernelCreates += 1;
    else if (verb === Verb.update) counters.kernelUpdates += 1;
    else if (verb === Verb.rearm) counters.rearmed += 1;
    else if (verb === Verb.excuse) counters.windowsExcused += 1;
    else counters.kernelDeletes += 1;
    if (slot < 0) return;
    const flags = table.localFlags(slot);
    // Only a write of this very row shows that the entry is not of the tuple's earlier connection.
    if (verb <= Verb.update && flags & SlotFlag.sent) {
      const set = SlotFlag.windowsExcused | (isComparing() ? SlotFlag.injectedSince : 0);
      // The row may catch up with the entry, or the tuple's next connection may need a status.
      table.setLocalFlags(slot, (flags | set) & ~SlotFlag.statusRefused);
      this.#markInKernel(slot, true);
    } else if (verb === Verb.excuse) table.setLocalFlags(slot, flags | SlotFlag.windowsExcused);
    else if (verb === Verb.delete) this.#markInKernel(slot, false);
  }

  /** Whether a create or update that failed is worth sending otherwise. */
  #sendsAgain(verb: number, slot: number, errno: number, attributes: number): boolean {
    if (verb === Verb.update && errno === Errno.enoent) {
      this.#markInKernel(slot, false);
      this.#dependencies.enqueue(slot);
      return true;
    }
    const isBusy = verb === Verb.update && errno === Errno.ebusy;
    return (
      (isBusy && this.#retryWithoutStatus(slot)) || this.#retryWithout(slot, attributes, errno)
    );
  }

  /** Rule K13: better a flow without its helper, master or labels than no flow. */
  #retryWithout(slot: number, attributes: number, errno: number): boolean {
    const { table, counters, enqueue } = this.#dependencies;
    const refused = refusedAttributes(errno, attributes);
    if (refused === 0) return false;
    for (const name of namesOfRefused(refused)) countBy(counters.attributesRefused, name);
    table.setLocalFlags(slot, table.localFlags(slot) | refusedFlags(refused));
    enqueue(slot);
    return true;
  }

  /** The kernel takes no status bit back, and refuses the whole message: the rest is worth sending without them. */
  #retryWithoutStatus(slot: number): boolean {
    const { table, enqueue } = this.#dependencies;
    const flags = table.localFlags(slot);
    if (flags & SlotFlag.statusRefused) return false;
    table.setLocalFlags(slot, flags | SlotFlag.statusRefused);
    enqueue(slot);
    return true;
  }

  #markInKernel(slot: number, present: boolean): void {
    const { table } = this.#dependencies;
    const kept = table.localFlags(slot) & ~(SlotFlag.inKernel | SlotFlag.retried);
    const found = SlotFlag.inKernel | SlotFlag.seenInKernel;
    const ended = SlotFlag.destroyedHere | SlotFlag.cutShort;
    table.setLocalFlags(slot, present ? (kept | found) & ~ended : kept);
  }
}

/** A row without a mark has the mark 0, which an update must say to take another one away. */
function withMark(flow: FlowRecord): FlowRecord {
  if ((flow.attributes & FlowAttribute.mark) === 0) flow.mark = 0;
  flow.attributes |= FlowAttribute.mark;
  return flow;
}

/** Rules K8 and K10: a standby follows the table; elsewhere only what is missing is created, and has not ended there. */
function mayUpsert(mode: InjectionMode, flags: number): boolean {
  if (mode === 'active') return (flags & SlotFlag.restored) !== 0;
  if (mode === 'addOnly') return (flags & (SlotFlag.inKernel | SlotFlag.destroyedHere)) === 0;
  return mode === 'standby';
}
