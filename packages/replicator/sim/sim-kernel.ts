import { FlowAttribute, type FlowFields, type FlowRecord } from '@raftwall/flow-table';
import type { Random } from 'raft-ts/testing';
import type {
  Clock,
  FlowTimeouts,
  InjectOptions,
  Kernel,
  KernelBatch,
  KernelHandlers,
  KernelHooks,
  LookupBy,
  PageReader,
} from '../src/base/ports.ts';
import { Errno, KernelEventKind } from '../src/base/ports.ts';
import { pause } from '../src/base/tasks.ts';
import { isClosingTcp } from '../src/replication/flows/flow-progress.ts';
import { copyOfFlow } from '../src/replication/flows/packed-flows.ts';
import { isReplied } from '../src/replication/flows/tcp-tracking.ts';
import {
  type ConntrackModel,
  type Entry,
  originalKeyOf,
  type Request,
  replyKeyOf,
} from './conntrack-model.ts';

/** Short, so that flows expire within a run. */
export const simTimeouts = { tcpEstablishedSeconds: 432_000, udpStreamSeconds: 15 } as const;

/** Events are gathered for at most so long before the daemon receives them. */
export const eventDelayMsMax = 8;

export interface SimKernelDependencies {
  readonly conntrack: ConntrackModel;
  /** Of the daemon's process. */
  readonly clock: Clock;
  readonly random: Random;
  readonly eventStallMs?: number | undefined;
  /** How long a dump takes. A long one stands for a large table. */
  readonly dumpMs: () => number;
  /** A batch has deleted this entry, and has not created it again. */
  readonly onDeleted: (entry: Entry) => void;
  readonly onCreated: (flow: FlowFields) => void;
  /** The daemon receives an event. */
  readonly onEvent?: (flow: FlowFields) => void;
}

interface QueuedEvent {
  readonly kind: number;
  readonly entry: FlowRecord;
  readonly portId: number;
}

const dumpPages = 3;
const routineDelayMsMax = 100;
const hurryMs = 5_000;
/** Several CPUs send events, so that two of them may change places. */
const reorderChance = 0.02;
const stallChance = 0.02;

/** One daemon's netlink sockets on a `ConntrackModel`: requests and dumps take time, and events are late, reordered or lost. */
export class SimKernel implements Kernel {
  readonly #dependencies: SimKernelDependencies;
  #handlers: KernelHandlers | null = null;
  #events: QueuedEvent[] = [];
  #isOverrun = false;
  #mayRoutineWait = false;
  #hurriedUntilMs = Number.NEGATIVE_INFINITY;
  /** Whether all queued events wait for `routineDelayMsMax`. */
  #isGathering = false;
  /** Requests are answered in order. */
  #busyUntilMs = 0;

  constructor(dependencies: SimKernelDependencies) {
    this.#dependencies = dependencies;
  }

  async listen(handlers: KernelHandlers): Promise<void> {
    this.#handlers = handlers;
    this.#dependencies.conntrack.listener = (kind, entry, portId) =>
      this.#queue({ kind, entry, portId });
  }

  /** The socket's buffer is full from now on, or no longer. */
  setOverrun(isOverrun: boolean): void {
    this.#isOverrun = isOverrun;
    if (!isOverrun) this.#reportOverrun(0);
  }

  hurry(): void {
    this.#hurriedUntilMs = this.#dependencies.clock.nowMs() + hurryMs;
    if (this.#isGathering) this.#deliverSoon();
  }

  relax(events: 'none' | 'routine' | 'all'): void {
    this.#mayRoutineWait = events === 'routine';
    if (this.#isGathering && !this.#mayRoutineWait) this.#deliverSoon();
  }

  async caughtUp(): Promise<void> {
    await this.#turn();
    this.#deliver();
  }

  newBatch(): KernelBatch {
    return new SimBatch();
  }

  async execute(batch: KernelBatch): Promise<Int32Array> {
    const { conntrack, onDeleted, onCreated } = this.#dependencies;
    const requests = [...(batch as SimBatch).requests];
    const [doomed, errnos]: [Entry[], Int32Array] = [[], new Int32Array(requests.length)];
    const first = this.#turn();
    // Packets pass between the requests of a batch.
    const turns = requests.map(() => this.#turn(0.3));
    await first;
    for (const [at, request] of requests.entries()) {
      await turns[at];
      const entry = request.verb === 'delete' && conntrack.find(originalKeyOf(request.flow));
      if (entry) doomed.push(entry);
      errnos[at] = conntrack.execute(request);
    }
    for (const entry of doomed) if (!conntrack.find(entry.originalKey)) onDeleted(entry);
    for (const [at, { verb, flow }] of requests.entries()) {
      if (verb === 'create' && errnos[at] === Errno.none) onCreated(flow);
    }
    await this.#turn();
    return errnos;
  }

  async lookup(
    flows: readonly FlowFields[],
    by: LookupBy,
    found: (position: number, entry: FlowFields) => void,
  ): Promise<void> {
    const { conntrack } = this.#dependencies;
    const keys = flows.map(by === 'original' ? originalKeyOf : replyKeyOf);
    await this.#turn();
    const entries = keys.map((key) => this.#copy(conntrack.find(key)));
    await this.#turn();
    for (const [position, entry] of entries.entries()) if (entry !== null) found(position, entry);
  }

  /** Walks the hash buckets: an entry that is added to a bucket that was read already is missed. */
  async dump(onPage: PageReader): Promise<{ interrupted: boolean }> {
    const { conntrack, clock, dumpMs } = this.#dependencies;
    const pageMs = dumpMs() / dumpPages;
    for (let page = 0; page < dumpPages; page += 1) {
      conntrack.collectGarbage();
      const flows = [...conntrack.entries]
        .filter(({ flow }) => (flow.originalL4 >>> 16) % dumpPages === page)
        .map((entry) => ({ entry: this.#copy(entry)! }));
      await pause(clock, pageMs);
      await onPage(cursorOver(flows));
    }
    return { interrupted: false };
  }

  dumpExpectations(): Promise<void> {
    return this.#turn();
  }

  count(): number {
    return this.#dependencies.conntrack.entries.size;
  }

  countMax(): number {
    return 262_144;
  }

  forwardedPackets(): number {
    return this.#dependencies.conntrack.packets;
  }

  /** The model does not count them, so a standby never suspects asymmetric paths. */
  undeliveredPackets(): number {
    return 0;
  }

  timeouts(): FlowTimeouts {
    return simTimeouts;
  }

  async hooks(): Promise<KernelHooks> {
    const { hasRuleset } = this.#dependencies.conntrack;
    const ipv4 = { tracks: hasRuleset, translates: hasRuleset };
    return { ipv4, ipv6: { tracks: null, translates: false } };
  }

  async close(): Promise<void> {
    this.#dependencies.conntrack.listener = null;
  }

  #copy(entry: Entry | undefined): FlowRecord | null {
    return entry === undefined ? null : copyOfFlow(this.#dependencies.conntrack.read(entry));
  }

  #turn(msMax = 1): Promise<void> {
    const { clock, random } = this.#dependencies;
    this.#busyUntilMs = Math.max(this.#busyUntilMs, clock.nowMs()) + random.between(0.05, msMax);
    return pause(clock, this.#busyUntilMs - clock.nowMs());
  }

  #queue(event: QueuedEvent): void {
    const { clock, random } = this.#dependencies;
    if (this.#isOverrun) {
      this.#reportOverrun(1);
      return;
    }
    const events = this.#events;
    const mayWait =
      this.#mayRoutineWait && clock.nowMs() >= this.#hurriedUntilMs && isRoutine(event);
    if (events.length === 0 && mayWait) {
      this.#isGathering = true;
      clock.setTimer(random.between(0, routineDelayMsMax), () => this.#deliver());
    } else if (events.length === 0 || (this.#isGathering && !mayWait)) this.#deliverSoon();
    const last = events.at(-1);
    // The updates of one flow are ordered by its packets.
    const isSwapped = last?.entry.mark !== event.entry.mark && random.chance(reorderChance);
    events.splice(events.length - Number(isSwapped), 0, event);
  }

  #deliverSoon(): void {
    const { clock, random, eventStallMs = 0 } = this.#dependencies;
    const stallMs = random.chance(stallChance) ? eventStallMs : 0;
    this.#isGathering = false;
    clock.setTimer(random.between(0, eventDelayMsMax + stallMs), () => this.#deliver());
  }

  #reportOverrun(times: number): void {
    this.#dependencies.clock.setTimer(1, () => {
      this.#deliver();
      this.#handlers?.onOverrun(times);
    });
  }

  #deliver(): void {
    const events = this.#events;
    if (events.length === 0) return;
    this.#events = [];
    this.#isGathering = false;
    for (const { entry } of events) this.#dependencies.onEvent?.(entry);
    this.#handlers?.onEvents(cursorOver(events));
  }
}

function isRoutine({ kind, entry, portId }: QueuedEvent): boolean {
  if (portId !== 0) return false;
  if (kind === KernelEventKind.new && !isReplied(entry)) return true;
  return kind === KernelEventKind.destroy || isClosingTcp(entry);
}

/** An object that has the fields of the next item after each `next`. */
function cursorOver<Item extends object>(items: Item[]): Item & { next(): boolean } {
  const next = (): boolean => items.length > 0 && Boolean(Object.assign(cursor, items.shift()));
  const cursor = { ...items[0]!, next };
  return cursor;
}

/** The model has no helpers, so that there are no expectations. */
class SimBatch implements KernelBatch {
  readonly requests: Request[] = [];

  get count(): number {
    return this.requests.length;
  }

  reset(): void {
    this.requests.length = 0;
  }

  create(flow: FlowFields, { timeoutSeconds }: InjectOptions): void {
    this.#add('create', flow, flow.attributes | FlowAttribute.timeout, timeoutSeconds);
  }

  update(flow: FlowFields, { timeoutSeconds, withStatus }: InjectOptions): void {
    const attributes = flow.attributes & ~(withStatus ? 0 : FlowAttribute.status);
    this.#add('update', flow, attributes | FlowAttribute.timeout, timeoutSeconds);
  }

  touch(flow: FlowFields, timeoutSeconds: number): void {
    this.#add('update', flow, FlowAttribute.timeout, timeoutSeconds);
  }

  excuseWindows(flow: FlowFields): void {
    this.#add('excuse', flow);
  }

  mark(flow: FlowFields): void {
    this.#add('update', flow, FlowAttribute.mark);
  }

  delete(flow: FlowFields): void {
    this.#add('delete', flow);
  }

  expect(): never {
    throw new Error('the kernel model has no expectations');
  }

  readonly limitExpectation = this.expect;
  readonly unexpect = this.expect;

  #add(verb: Request['verb'], flow: FlowFields, attributes = 0, timeoutSeconds = 0): void {
    const copy = Object.assign(copyOfFlow(flow), { attributes, timeoutSeconds });
    this.requests.push({ verb, flow: copy });
  }
}
