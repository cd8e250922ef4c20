import {
  type ExpectationFields,
  ExpectationRecord,
  expectationKey,
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { applierDefaults } from '../../src/base/options.ts';
import {
  type FlowTimeouts,
  type HeldReply,
  type InjectOptions,
  type Kernel,
  type KernelBatch,
  type KernelEntryCursor,
  KernelEventKind,
  type KernelHandlers,
  type KernelHooks,
  type LookupBy,
  type ReplyQueue,
  syntheticDestination,
} from '../../src/base/ports.ts';
import { mergeFlow } from '../../src/replication/flows/merge-flow.ts';
import { endOf } from './flows.ts';

type Message =
  | {
      readonly verb: 'create' | 'update' | 'touch' | 'excuse' | 'mark' | 'delete';
      readonly flow: FlowRecord;
    }
  | { readonly verb: 'expect' | 'limit' | 'unexpect'; readonly expectation: ExpectationRecord };

const probe = new FlowKeyProbe();
const originalKey = (flow: FlowFields): string => probe.set(flow).text();

/** The flow's reply tuple as an original one. */
function inverseOf(flow: FlowFields): FlowRecord {
  const inverse = new FlowRecord();
  inverse.copyKeyFrom(flow);
  inverse.originalSource.set(flow.replySource);
  inverse.originalDestination.set(flow.replyDestination);
  inverse.originalL4 = flow.replyL4;
  return inverse;
}

function copyOf(flow: FlowFields): FlowRecord {
  const copy = new FlowRecord();
  copy.copyFrom(flow);
  return copy;
}

/** With IP_CT_TCP_FLAG_BE_LIBERAL in both directions, as every message of a TCP flow says it. */
function excused(flow: FlowRecord): FlowRecord {
  flow.tcpFlagsOriginal |= 1 << 3;
  flow.tcpFlagsReply |= 1 << 3;
  return flow;
}

/** conntrack's table with its refusals (netlink facts: EEXIST for either tuple, ENOENT), and packets made by the test. */
export class FakeKernel implements Kernel {
  #paused: Promise<void> = Promise.resolve();
  readonly entries = new Map<string, FlowRecord>();
  readonly expectations = new Map<string, ExpectationRecord>();
  /** How often events were wanted at once. */
  /** Events of before are handed over when it resolves. */
  late: Promise<void> = Promise.resolve();
  hurries = 0;
  /** Every message that reached the kernel, in order, except those of the proof's synthetic entry. */
  readonly log: string[] = [];
  /** Of the whole table. */
  dumps = 0;
  entriesMax = 262_144;
  hooked: KernelHooks = {
    ipv4: { tracks: true, translates: true },
    ipv6: { tracks: null, translates: false },
  };
  #handlers: KernelHandlers | null = null;
  /** Called once at the beginning of the next dump, after its entries were taken. */
  duringDump: (() => void | Promise<void>) | null = null;
  /** errno that a message fails with, 0 for none. */
  refuses: (verb: string, flow: FlowFields) => number = () => 0;

  async listen(handlers: KernelHandlers): Promise<void> {
    this.#handlers = handlers;
  }

  newBatch(): KernelBatch {
    return new FakeBatch();
  }

  /** Commands wait until `resume`. */
  pause(): void {
    this.#paused = new Promise((resolve) => {
      this.resume = resolve;
    });
  }

  resume: () => void = () => undefined;

  async execute(batch: KernelBatch): Promise<Int32Array> {
    // Sent as it is now: its owner may fill it anew at once.
    const messages = [...(batch as FakeBatch).messages];
    await this.#paused;
    return Int32Array.from(messages.map((message) => this.#execute(message)));
  }

  async lookup(
    flows: readonly FlowFields[],
    by: LookupBy,
    found: (position: number, entry: FlowFields) => void,
  ): Promise<void> {
    await Promise.resolve();
    flows.forEach((flow, position) => {
      const entry = by === 'original' ? this.#byTuple(flow) : this.#byReply(flow);
      if (entry !== undefined) found(position, copyOf(entry));
    });
  }

  async dump(
    onPage: (page: KernelEntryCursor) => void | Promise<void>,
  ): Promise<{ interrupted: boolean }> {
    this.dumps += 1;
    const taken = [...this.entries.values()].map(copyOf);
    const hook = this.duringDump;
    this.duringDump = null;
    await hook?.();
    let position = -1;
    await onPage({
      next: () => ++position < taken.length,
      get entry() {
        return taken[position]!;
      },
    });
    return { interrupted: false };
  }

  async dumpExpectations(found: (expectation: ExpectationFields) => void): Promise<void> {
    await Promise.resolve();
    for (const expectation of this.expectations.values()) found(expectation);
  }

  hurry(): void {
    this.hurries += 1;
  }

  async caughtUp(): Promise<void> {
    await this.late;
  }

  count(): number {
    return this.entries.size;
  }

  /** Packets for other hosts. */
  forwarded = 0;
  dropped = 0;

  forwardedPackets(): number {
    return this.forwarded;
  }

  undeliveredPackets(): number {
    return this.forwarded + this.dropped;
  }

  countMax(): number {
    return this.entriesMax;
  }

  /** What its settings say. */
  flowTimeouts: FlowTimeouts = applierDefaults;

  timeouts(): FlowTimeouts {
    return this.flowTimeouts;
  }

  async hooks(): Promise<KernelHooks> {
    return this.hooked;
  }

  async close(): Promise<void> {}

  has(flow: FlowFields): boolean {
    return this.entries.has(originalKey(flow));
  }

  get(flow: FlowFields): FlowRecord | undefined {
    return this.entries.get(originalKey(flow));
  }

  /** A reboot: everything is gone and nobody is told. */
  reboot(): void {
    this.entries.clear();
  }

  /** Packets made this flow. */
  born(flow: FlowFields): void {
    this.entries.set(originalKey(flow), copyOf(flow));
    this.emit(KernelEventKind.new, flow);
  }

  /** Ids of the held replies that have passed, in order. */
  readonly released: number[] = [];
  readonly replyQueue: ReplyQueue = {
    listen: (onReplies) => {
      this.#onReplies = onReplies;
    },
    release: (ids) => void this.released.push(...ids),
  };
  #onReplies: (replies: readonly HeldReply[]) => void = () => {};
  #lastReply = 0;

  /** A reply has changed this flow and is queued, so there is no event yet. @returns its id */
  holdReply(flow: FlowFields): number {
    this.unobserved(flow);
    this.#onReplies([{ id: ++this.#lastReply, key: Object.assign(copyOf(flow), { zone: 0 }) }]);
    return this.#lastReply;
  }

  /** A flow that emits no events (rule K17), or whose event was lost. */
  unobserved(flow: FlowFields): void {
    this.entries.set(originalKey(flow), copyOf(flow));
  }

  /** Packets changed this flow; the event carries what `change` names. */
  changed(change: FlowFields): void {
    const entry = this.entries.get(originalKey(change));
    if (entry !== undefined) mergeFlow(entry, change);
    this.emit(KernelEventKind.update, change);
  }

  /** Packets or time ended this flow. */
  died(flow: FlowFields): void {
    this.entries.delete(originalKey(flow));
    this.emit(KernelEventKind.destroy, endOf(copyOf(flow)));
  }

  /** The kernel destroyed this flow by itself, with time left. */
  needsRestore(flow: FlowFields): void {
    this.entries.delete(originalKey(flow));
    this.emit(KernelEventKind.destroy, flow);
  }

  /** Another program deleted this flow. */
  deletedBy(portId: number, flow: FlowFields): void {
    this.entries.delete(originalKey(flow));
    this.emit(KernelEventKind.destroy, flow, portId);
  }

  /** The flow is gone and its event was lost. */
  vanished(flow: FlowFields): void {
    this.entries.delete(originalKey(flow));
  }

  /** A helper expects this. */
  expects(expectation: ExpectationFields): void {
    const copy = new ExpectationRecord().copyFrom(expectation);
    this.expectations.set(expectationKey(copy), copy);
    this.#tellExpectation(KernelEventKind.new, copy);
  }

  /** What was expected has come, or its time is over. */
  fulfilled(expectation: ExpectationFields): void {
    this.expectations.delete(expectationKey(expectation));
    this.#tellExpectation(KernelEventKind.destroy, expectation);
  }

  #tellExpectation(kind: number, expectation: ExpectationFields): void {
    let told = false;
    // An expectation's event comes while a batch of events is read.
    this.#handlers?.onEvents({
      next: () => {
        if (!told) this.#handlers?.onExpectation(kind, expectation);
        told = true;
        return false;
      },
      kind,
      portId: 0,
      entry: new FlowRecord(),
    });
  }

  #executeExpectation(verb: string, expectation: ExpectationRecord): number {
    const key = expectationKey(expectation);
    this.log.push(`${verb} ${expectation.l4 & 0xffff}`);
    const isThere = this.expectations.has(key);
    if (verb !== 'expect') {
      if (verb === 'unexpect') this.expectations.delete(key);
      else if (isThere) this.expectations.get(key)!.timeoutSeconds = expectation.timeoutSeconds;
      return isThere ? 0 : 2;
    }
    if (isThere) return 17;
    const master = Object.assign(new FlowRecord(), expectation.master);
    const entry = this.entries.get(originalKey(master));
    if (entry === undefined) return 2;
    if ((entry.attributes & FlowAttribute.helper) === 0) return 95;
    this.expectations.set(key, expectation);
    return 0;
  }

  /** Messages came that do not parse. */
  garbled(messages: number): void {
    this.#handlers?.onMalformed(messages);
  }

  /** @param times 0: the loss has ended. */
  overrun(times = 1): void {
    this.#handlers?.onOverrun(times);
  }

  emit(kind: number, flow: FlowFields, portId = 0): void {
    let left = 1;
    this.#handlers?.onEvents({ next: () => left-- > 0, kind, portId, entry: copyOf(flow) });
  }

  #byReply(flow: FlowFields): FlowRecord | undefined {
    return this.#byTuple(inverseOf(flow));
  }

  /** The kernel finds a flow by either of its tuples, whichever it is asked for (nf_conntrack_find_get). */
  #byTuple(tuple: FlowFields): FlowRecord | undefined {
    const wanted = originalKey(tuple);
    if (this.entries.has(wanted)) return this.entries.get(wanted);
    for (const entry of this.entries.values()) {
      // Ports first: making the key of every entry is slow.
      if (entry.replyL4 === tuple.originalL4 && originalKey(inverseOf(entry)) === wanted)
        return entry;
    }
    return undefined;
  }

  #execute(message: Message): number {
    if ('expectation' in message) {
      return this.#executeExpectation(message.verb, message.expectation);
    }
    const { verb, flow } = message;
    const key = originalKey(flow);
    const entry = this.#byTuple(flow);
    const isSynthetic = syntheticDestination.every((it, at) => it === flow.originalDestination[at]);
    if (!isSynthetic) this.log.push(`${verb} ${flow.originalL4 >>> 16}`);
    const refused = this.refuses(verb, flow);
    if (refused !== 0) return refused;
    if (verb === 'create') {
      if (entry !== undefined || this.#byReply(flow) !== undefined) return 17;
      // Flags that only packets set are not injected.
      flow.tcpFlagsOriginal &= 0x0f;
      flow.tcpFlagsReply &= 0x0f;
      this.entries.set(key, excused(flow));
      if (isSynthetic) this.emit(KernelEventKind.new, flow, 1);
      return 0;
    }
    if (entry === undefined) return 2;
    if (verb === 'delete') this.entries.delete(originalKey(entry));
    else if (verb === 'touch') entry.timeoutSeconds = flow.timeoutSeconds;
    else if (verb === 'excuse') {
      excused(entry).tcpFlagsOriginal &= ~0x10;
      entry.tcpFlagsReply &= ~0x10;
    } else {
      // An update cannot change NAT.
      flow.attributes &= ~FlowAttribute.reply;
      mergeFlow(entry, excused(flow));
    }
    return 0;
  }
}

class FakeBatch implements KernelBatch {
  readonly messages: Message[] = [];

  get count(): number {
    return this.messages.length;
  }

  reset(): void {
    this.messages.length = 0;
  }

  create(flow: FlowFields, { timeoutSeconds }: InjectOptions): void {
    this.#add('create', flow, timeoutSeconds);
  }

  update(flow: FlowFields, { timeoutSeconds, withStatus }: InjectOptions): void {
    const sent = copyOf(flow);
    if (!withStatus) sent.attributes &= ~FlowAttribute.status;
    this.#add('update', sent, timeoutSeconds);
  }

  touch(flow: FlowFields, timeoutSeconds: number): void {
    this.#add('touch', flow, timeoutSeconds);
  }

  excuseWindows(flow: FlowFields): void {
    this.messages.push({ verb: 'excuse', flow: copyOf(flow) });
  }

  mark(flow: FlowFields): void {
    this.messages.push({ verb: 'mark', flow: copyOf(flow) });
  }

  delete(flow: FlowFields): void {
    this.messages.push({ verb: 'delete', flow: copyOf(flow) });
  }

  expect(expectation: ExpectationFields): void {
    this.#addExpectation('expect', expectation);
  }

  limitExpectation(expectation: ExpectationFields): void {
    this.#addExpectation('limit', expectation);
  }

  unexpect(expectation: ExpectationFields): void {
    this.#addExpectation('unexpect', expectation);
  }

  #addExpectation(verb: 'expect' | 'limit' | 'unexpect', expectation: ExpectationFields): void {
    this.messages.push({ verb, expectation: new ExpectationRecord().copyFrom(expectation) });
  }

  #add(verb: 'create' | 'update' | 'touch', flow: FlowFields, timeoutSeconds: number): void {
    const copy = copyOf(flow);
    copy.timeoutSeconds = timeoutSeconds;
    copy.attributes |= FlowAttribute.timeout;
    this.messages.push({ verb, flow: copy });
  }
}
