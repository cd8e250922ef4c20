import {
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus, TcpState } from '@raftwall/netlink/constants';
import type { NodeContext } from '../dependencies.ts';
import { replyKeyOf, sameKey } from '../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../flows/packed-flows.ts';
import { checksWindows, isReplied } from '../flows/tcp-tracking.ts';
import { isInjectable } from '../inject/refused-attributes.ts';
import { isWitness } from '../log/cluster-state.ts';
import { type HeldReply, type Kernel, KernelEventKind, type ReplyQueue } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import {
  encodePeerMessage,
  flowsPerMessageMax,
  type PeerMessage,
  PeerMessageKind,
} from './messages.ts';

export interface ArrivalGateOptions {
  readonly node: string;
  readonly deadlineMs: number;
}

export interface ArrivalGateDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly arrivalQueue: ReplyQueue;
  readonly isReplicated: (flow: FlowFields) => boolean;
  /** Whether all members understand queries. */
  readonly isAgreed: () => boolean;
  /** Takes a change as if a packet had made it in this kernel. */
  readonly onChange: (kind: number, entry: FlowFields) => void;
}

/** The held packets of one tuple. */
interface Held {
  readonly name: string;
  readonly key: FlowRecord;
  readonly packets: number[];
  readonly deadlineMs: number;
  /** The entry that this kernel has under the tuple, which may be of an earlier use. */
  local: FlowRecord | null;
  fetched: FlowRecord | null;
}

interface Query {
  /** Those that still wait. */
  held: readonly Held[];
  readonly awaited: Set<string>;
}

/** Further queries get no answer, and their packets pass at the deadline. */
const answeringMax = 256;
/** The packet that follows sets the protocol's own timeout. */
const timeoutSeconds = 30;

/**
 * Asymmetric paths: holds a packet that may be the first reply of a flow which another firewall has begun, and asks the others for the flow.
 * It needs neither the log nor an active node (ADR 16). The kernel's queue limits the number of packets.
 */
export class ArrivalGate {
  readonly #options: ArrivalGateOptions;
  readonly #dependencies: ArrivalGateDependencies;
  readonly #alarm: Alarm;
  readonly #probe = new FlowKeyProbe();
  /** By the packets' tuple, oldest first. */
  readonly #held = new Map<string, Held>();
  readonly #queries = new Map<string, Query>();
  #answering = 0;

  constructor(options: ArrivalGateOptions, dependencies: ArrivalGateDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#releaseLate());
  }

  start(): void {
    this.#dependencies.arrivalQueue.listen((packets) => this.#onPackets(packets));
  }

  stop(): void {
    this.#alarm.stop();
    this.#release([...this.#held.values()]);
  }

  /** The client's ACK is invalid in SYN_SENT, so the entry here leaves that state before the SYN-ACK passes there. */
  async onQuery({ node, id, operations }: PeerMessage): Promise<void> {
    const { kernel, consensus, isReplicated, onChange } = this.#dependencies;
    if (this.#answering >= answeringMax) return;
    const keys = unpackFlows(operations).slice(0, flowsPerMessageMax);
    const found: FlowRecord[] = [];
    const batch = kernel.newBatch();
    const onFound = (position: number, entry: FlowFields): void => {
      if (isClosingTcp(entry) || !isReplicated(entry)) return;
      found.push(copyOfFlow(entry));
      if (stageOf(entry) !== TcpState.synSent || sameKey(entry, keys[position]!)) return;
      const replied = afterReply(entry);
      onChange(KernelEventKind.update, replied);
      batch.update(replied, { timeoutSeconds: entry.timeoutSeconds, withStatus: true });
    };
    this.#answering += 1;
    try {
      await kernel.lookup(keys, 'original', onFound);
      if (batch.count > 0) await kernel.execute(batch);
    } finally {
      this.#answering -= 1;
    }
    const answer = { node: this.#options.node, id, operations: packFlows(found) };
    consensus.sendDirect?.(node, encodePeerMessage({ kind: PeerMessageKind.answer, ...answer }));
  }

  /** Only the firewall that has begun a flow is sure to have its newest use. What others send counts when all have answered. */
  async onAnswer({ node, id, operations }: PeerMessage): Promise<void> {
    const query = this.#queries.get(id);
    if (!query?.awaited.delete(node)) return;
    for (const flow of unpackFlows(operations)) {
      const held = this.#heldOf(replyKeyOf(flow)) ?? this.#heldOf(flow);
      if (held === undefined || !isInjectable(flow)) continue;
      if (held.fetched === null || rankOf(flow) > rankOf(held.fetched)) held.fetched = flow;
    }
    const isOver = query.awaited.size === 0;
    if (isOver) this.#queries.delete(id);
    const decided = query.held.filter(({ fetched }) => isOver || (fetched && isBegunHere(fetched)));
    query.held = query.held.filter((it) => !decided.includes(it));
    try {
      await this.#create(decided);
    } finally {
      this.#release(decided);
    }
  }

  #heldOf(key: FlowKeyFields): Held | undefined {
    return this.#held.get(this.#probe.set(key).text());
  }

  #onPackets(packets: readonly HeldReply[]): void {
    const deadlineMs = this.#dependencies.clock.nowMs() + this.#options.deadlineMs;
    const added: Held[] = [];
    for (const { id, key: tuple } of packets) {
      const name = this.#probe.set(tuple).text();
      let held = this.#held.get(name);
      if (held === undefined) {
        const key = new FlowRecord();
        key.copyKeyFrom(tuple);
        held = { name, key, packets: [], deadlineMs, local: null, fetched: null };
        this.#held.set(name, held);
        added.push(held);
      }
      held.packets.push(id);
    }
    this.#alarm.set(deadlineMs);
    for (let start = 0; start < added.length; start += flowsPerMessageMax) {
      void this.#lookUp(added.slice(start, start + flowsPerMessageMax));
    }
  }

  /** The kernel looks among the tuples of both directions. */
  async #lookUp(flows: readonly Held[]): Promise<void> {
    const known = new Set<Held>();
    const onFound = (position: number, entry: FlowFields): void => {
      const held = flows[position]!;
      if (isBegunHere(entry)) known.add(held);
      else held.local = copyOfFlow(entry);
    };
    const keys = flows.map(({ key }) => key);
    await this.#dependencies.kernel.lookup(keys, 'original', onFound).catch(() => undefined);
    this.#release([...known]);
    this.#ask(flows.filter((held) => !known.has(held)));
  }

  #ask(held: readonly Held[]): void {
    const { state, consensus, newId, isAgreed } = this.#dependencies;
    if (held.length === 0) return;
    const [{ node }, id] = [this.#options, newId()];
    const operations = packFlows(held.map(({ key }) => key));
    const query = encodePeerMessage({ kind: PeerMessageKind.query, node, id, operations });
    const others = isAgreed() ? state.members().filter((it) => it.id !== node) : [];
    const asked = others.filter((it) => !isWitness(it) && consensus.sendDirect?.(it.id, query));
    if (asked.length === 0) this.#release(held);
    else this.#queries.set(id, { held, awaited: new Set(asked.map((it) => it.id)) });
  }

  /** A replied flow only fills a gap: the log is about to bring it, or has a newer one. */
  async #create(decided: readonly Held[]): Promise<void> {
    const { kernel, counters, onChange } = this.#dependencies;
    const batch = kernel.newBatch();
    for (const { local, fetched } of decided) {
      if (fetched === null || (isReplied(fetched) && local !== null && !isClosingTcp(local)))
        continue;
      counters.asymmetricFetched += 1;
      // From now on the delete of the tuple's earlier use spares the entry.
      if (!isReplied(fetched)) onChange(KernelEventKind.new, afterReply(fetched));
      if (local !== null) batch.delete(local);
      if (!isReplied(fetched)) batch.delete(fetched);
      batch.create(fetched, { timeoutSeconds, withStatus: true });
    }
    if (batch.count > 0) await kernel.execute(batch);
  }

  #releaseLate(): void {
    const { clock, counters } = this.#dependencies;
    const nowMs = clock.nowMs();
    const late: Held[] = [];
    for (const held of this.#held.values()) {
      if (held.deadlineMs > nowMs) {
        this.#alarm.set(held.deadlineMs);
        break;
      }
      late.push(held);
    }
    counters.asymmetricLate += late.length;
    this.#release(late);
    for (const [id, { held }] of this.#queries) {
      if (held.every(({ deadlineMs }) => deadlineMs <= nowMs)) this.#queries.delete(id);
    }
  }

  #release(flows: readonly Held[]): void {
    const held = flows.filter((it) => this.#held.get(it.name) === it);
    for (const { name } of held) this.#held.delete(name);
    if (held.length > 0) this.#dependencies.arrivalQueue.release(held.flatMap((it) => it.packets));
  }
}

/** Whether packets have made the entry, and no reply has passed. An entry that raftwall wrote is excused from the window check. */
function isBegunHere(entry: FlowFields): boolean {
  return !isReplied(entry) && (stageOf(entry) === TcpState.none || checksWindows(entry));
}

function afterReply(flow: FlowFields): FlowRecord {
  const replied = copyOfFlow(flow);
  replied.status |= ConntrackStatus.seenReply;
  if (stageOf(flow) === TcpState.synSent) replied.tcpState = TcpState.synReceived;
  return replied;
}

function rankOf(flow: FlowFields): number {
  return Number(isBegunHere(flow)) + Number(!isReplied(flow));
}
