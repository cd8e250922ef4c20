import {
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import { replyKeyOf, sameKey } from '../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow, unpackFlows } from '../flows/packed-flows.ts';
import { isReplied } from '../flows/tcp-tracking.ts';
import { isInjectable } from '../inject/refused-attributes.ts';
import { countBy } from '../metrics.ts';
import { type ArrivalQueue, Errno, type HeldReply, KernelEventKind } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import type { Turns } from '../turns.ts';
import {
  afterReply,
  askFirewalls,
  BatchPool,
  type GateDependencies,
  type GateOptions,
  isBegunHere,
  longDeadlineMs,
  needsClaim,
  reopened,
} from './first-replies.ts';
import { flowsPerMessageMax, type PeerMessage, PeerMessageKind } from './messages.ts';
import type { Restarts } from './restarts.ts';

export interface ArrivalGateDependencies extends GateDependencies {
  readonly arrivalQueue: ArrivalQueue;
  readonly restarts: Restarts;
  readonly peerWrites: Turns;
  /** Takes a change as if a packet had made it in this kernel. */
  readonly onChange: (kind: number, entry: FlowFields) => void;
}

/** The held packets of one tuple. */
interface Held {
  readonly name: string;
  readonly key: FlowRecord;
  readonly packets: number[];
  /** Infinite during a restart, whose rounds have their own. */
  deadlineMs: number;
  /** The entry that this kernel has under the tuple, which may be of an earlier use. */
  local: FlowRecord | null;
  /** The flow that the packets belong to. */
  flow: FlowRecord | null;
  /** The firewall that has the flow in SYN_SENT, where the client's ACK is invalid. */
  origin?: string;
  /** A closing entry that another firewall has under the tuple. */
  closing?: FlowRecord;
  /** Two flows have the tuple, so nobody knows whose packets these are. */
  hasClash: boolean;
  /** Its SYN has made no entry, so every firewall must replace that of the earlier connection. */
  isReopened: boolean;
}

interface Question {
  /** Those that still wait. */
  held: readonly Held[];
  readonly awaited: Set<string>;
  readonly isClaim: boolean;
}

/** The packet that follows sets the protocol's own timeout. */
const timeoutSeconds = 30;
/** The server may answer the deleted flow of a clash for so long. */
const blockedMs = 5_000;
const blockedMax = 4_096;

/**
 * Asymmetric paths: holds a packet that may be the first reply of a flow which another firewall has begun, and asks the others for the flow.
 * A flow with SNAT then claims its port on all of them. This needs neither the log nor an active node (ADR 16). The kernel's queue limits
 * the number of packets.
 */
export class ArrivalGate {
  readonly #options: GateOptions;
  readonly #dependencies: ArrivalGateDependencies;
  readonly #alarm: Alarm;
  readonly #batches: BatchPool;
  readonly #probe = new FlowKeyProbe();
  /** By the packets' tuple. */
  readonly #held = new Map<string, Held>();
  readonly #blockedUntilMs = new Map<string, number>();
  readonly #questions = new Map<string, Question>();

  constructor(options: GateOptions, dependencies: ArrivalGateDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#releaseLate());
    this.#batches = new BatchPool(dependencies.kernel);
  }

  start(): void {
    this.#dependencies.arrivalQueue.listen((packets) => this.#onPackets(packets));
  }

  stop(): void {
    this.#alarm.stop();
    this.#release([...this.#held.values()]);
  }

  /** Only the firewall that has begun a flow is sure to have its newest use. What others send counts when all have answered. */
  async onAnswer({ node, id, operations, isInSync }: PeerMessage): Promise<void> {
    const question = this.#questions.get(id);
    if (!question?.awaited.delete(node)) return;
    for (const flow of unpackFlows(operations)) {
      const held = this.#heldOf(replyKeyOf(flow)) ?? this.#heldOf(flow);
      if (held === undefined || !question.held.includes(held)) continue;
      if (!question.isClaim && isClosingTcp(flow)) held.closing = flow;
      else if (question.isClaim || (!isInSync && hasLiveRival(held, flow))) held.hasClash = true;
      else if (isInjectable(flow) && rankOf(flow) > rankOf(held.flow)) {
        held.flow = flow;
        if (stageOf(flow) === TcpState.synSent) held.origin = node;
      }
    }
    const isOver = question.awaited.size === 0;
    if (isOver) this.#questions.delete(id);
    if (question.isClaim) {
      if (isOver) this.#release(question.held);
      else this.#hurry(question.held.filter(({ origin }) => origin === node));
      return;
    }
    const decided = question.held.filter(({ flow }) => isOver || (flow && isBegunHere(flow)));
    question.held = question.held.filter((it) => !decided.includes(it));
    for (const held of decided) this.#reopen(held);
    const fresh = this.#restartReused(decided, true);
    try {
      await this.#create(fresh);
    } finally {
      this.#claim(fresh);
    }
  }

  /**
   * Until TIME_WAIT a kernel ignores a SYN, and starts the entry again only if it sees the SYN-ACK too. On asymmetric paths the new
   * connection would keep the closing entry and its short timeout.
   */
  #reopen(held: Held): void {
    const { key, local, flow } = held;
    const closing = local !== null && isClosingTcp(local) ? local : held.closing;
    if (closing === undefined || sameKey(closing, key)) return;
    if ([local, flow].some((it) => it !== null && !(isReplied(it) && sameKey(it, closing)))) return;
    if (!this.#dependencies.isReplicated(closing) || !isInjectable(closing)) return;
    held.flow = reopened(closing, timeoutSeconds);
    held.isReopened = true;
  }

  #heldOf(key: FlowKeyFields): Held | undefined {
    return this.#held.get(this.#probe.set(key).text());
  }

  #onPackets(packets: readonly HeldReply[]): void {
    const { clock, arrivalQueue } = this.#dependencies;
    const nowMs = clock.nowMs();
    const added: Held[] = [];
    for (const { id, key: tuple } of packets) {
      const name = this.#probe.set(tuple).text();
      if ((this.#blockedUntilMs.get(name) ?? nowMs) > nowMs) {
        arrivalQueue.drop([id]);
        continue;
      }
      let held = this.#held.get(name);
      if (held === undefined) {
        const key = new FlowRecord();
        key.copyKeyFrom(tuple);
        const unknown = { local: null, flow: null, hasClash: false, isReopened: false };
        held = { name, key, packets: [], deadlineMs: Number.POSITIVE_INFINITY, ...unknown };
        // A SYN-ACK or an echo reply is invalid without its flow, but a UDP packet may begin one.
        const isUdp = key.protocol === Protocol.udp;
        this.#limit(held, isUdp ? this.#options.deadlineMs : longDeadlineMs(this.#options));
        this.#held.set(name, held);
        added.push(held);
      }
      held.packets.push(id);
    }
    for (let start = 0; start < added.length; start += flowsPerMessageMax) {
      void this.#lookUp(added.slice(start, start + flowsPerMessageMax));
    }
  }

  /** The kernel looks among the tuples of both directions. */
  async #lookUp(flows: readonly Held[]): Promise<void> {
    const onFound = (position: number, entry: FlowFields): void => {
      flows[position]![isBegunHere(entry) ? 'flow' : 'local'] = copyOfFlow(entry);
    };
    const keys = flows.map(({ key }) => key);
    await this.#dependencies.kernel.lookup(keys, 'original', onFound).catch(() => undefined);
    const unknown = flows.filter(({ flow }) => flow === null);
    const begunHere = flows.filter(({ flow }) => flow !== null);
    this.#claim(this.#restartReused(begunHere, false));
    this.#ask(PeerMessageKind.query, unknown, ({ key }) => key);
  }

  /** The packets of new flows without SNAT pass at once. */
  #claim(found: readonly Held[]): void {
    const { isReplicated } = this.#dependencies;
    const isClaimed = ({ flow, key, hasClash }: Held): boolean =>
      flow !== null && !hasClash && needsClaim(flow, key) && isReplicated(flow);
    this.#release(found.filter((it) => !isClaimed(it)));
    const claimed = found.filter(isClaimed);
    this.#hurry(claimed.filter(({ origin }) => origin === undefined));
    this.#ask(PeerMessageKind.claim, claimed, ({ flow }) => flow!);
  }

  /** The connections can open now, so their claims wait for the other firewalls only until the deadline. */
  #hurry(claimed: readonly Held[]): void {
    for (const held of claimed) this.#limit(held, this.#options.deadlineMs);
  }

  /** The packets are released after this time at the latest. */
  #limit(held: Held, waitMs: number): void {
    held.deadlineMs = Math.min(held.deadlineMs, this.#dependencies.clock.nowMs() + waitMs);
    this.#alarm.set(held.deadlineMs);
  }

  /** Restarts the connections that reuse a tuple. @returns the other flows */
  #restartReused(found: readonly Held[], isFetched: boolean): readonly Held[] {
    const { isReplicated, restarts } = this.#dependencies;
    const reused = found.filter(({ flow, hasClash, isReopened }) => {
      if (flow === null || hasClash || stageOf(flow) !== TcpState.synSent) return false;
      return isReplicated(flow) && (restarts.isReused(flow) || isReopened);
    });
    if (reused.length === 0) return found;
    for (const held of reused) held.deadlineMs = Number.POSITIVE_INFINITY;
    void this.#restart(reused, isFetched)
      .catch(() => countBy(this.#dependencies.counters.retries, 'query'))
      .then(() => this.#release(reused));
    return found.filter((it) => !reused.includes(it));
  }

  async #restart(reused: readonly Held[], isFetched: boolean): Promise<void> {
    const { restarts, peerWrites } = this.#dependencies;
    if (isFetched) await peerWrites.take(() => this.#create(reused));
    const flows = reused.filter(({ hasClash }) => !hasClash).map(({ flow }) => flow!);
    for (const rival of await restarts.run(flows)) {
      const held = this.#heldOf(replyKeyOf(rival));
      if (held !== undefined && reused.includes(held)) held.hasClash = true;
    }
  }

  #ask(kind: number, held: readonly Held[], subjectOf: (held: Held) => FlowRecord): void {
    if (held.length === 0) return;
    const question = { node: this.#options.node, kind, flows: held.map(subjectOf) };
    const { id, awaited } = askFirewalls(question, this.#dependencies);
    if (awaited.size === 0) this.#release(held);
    else this.#questions.set(id, { held, awaited, isClaim: kind === PeerMessageKind.claim });
  }

  /** A replied flow only fills a gap: the log is about to bring it, or has a newer one. */
  async #create(decided: readonly Held[]): Promise<void> {
    const { counters, onChange } = this.#dependencies;
    const claimed = new Map<number, Held>();
    const errnos = await this.#batches.execute((batch) => {
      for (const held of decided) {
        const { key, local, flow, hasClash } = held;
        if (flow === null || hasClash || (isReplied(flow) && local && !isClosingTcp(local)))
          continue;
        counters.asymmetricFetched += 1;
        // From now on the delete of the tuple's earlier use spares the entry.
        if (!isReplied(flow)) onChange(KernelEventKind.new, afterReply(flow));
        if (local !== null) batch.delete(local);
        if (!isReplied(flow)) batch.delete(flow);
        if (needsClaim(flow, key)) claimed.set(batch.count, held);
        batch.create(flow, { timeoutSeconds, withStatus: true });
      }
    });
    // This kernel has handed out the port since the look-up.
    for (const [position, held] of claimed) held.hasClash ||= errnos[position] === Errno.eexist;
  }

  #releaseLate(): void {
    const { clock, counters } = this.#dependencies;
    const nowMs = clock.nowMs();
    const late: Held[] = [];
    for (const held of this.#held.values()) {
      if (held.deadlineMs > nowMs) this.#alarm.set(held.deadlineMs);
      else late.push(held);
    }
    counters.asymmetricLate += late.length;
    this.#release(late);
    for (const [id, { held }] of this.#questions) {
      if (held.every((it) => this.#held.get(it.name) !== it)) this.#questions.delete(id);
    }
  }

  #release(flows: readonly Held[]): void {
    const passing: number[] = [];
    for (const held of flows) {
      if (this.#held.get(held.name) !== held) continue;
      this.#held.delete(held.name);
      if (held.hasClash) this.#block(held);
      else passing.push(...held.packets);
    }
    if (passing.length > 0) this.#dependencies.arrivalQueue.release(passing);
  }

  #block({ name, packets }: Held): void {
    const { clock, counters, arrivalQueue } = this.#dependencies;
    const blocked = this.#blockedUntilMs;
    countBy(counters.relayConflicts, 'reply');
    arrivalQueue.drop(packets);
    blocked.delete(name);
    blocked.set(name, clock.nowMs() + blockedMs);
    if (blocked.size > blockedMax) blocked.delete(blocked.keys().next().value!);
  }
}

/** A firewall that lacks flows may hand out the port of an open one. If it lacks none, the open one has just expired. */
function hasLiveRival({ local, key }: Held, flow: FlowFields): boolean {
  return local !== null && !isClosingTcp(local) && !sameKey(local, flow) && needsClaim(flow, key);
}

function rankOf(flow: FlowFields | null): number {
  return flow === null ? -1 : Number(isBegunHere(flow)) + Number(!isReplied(flow));
}
