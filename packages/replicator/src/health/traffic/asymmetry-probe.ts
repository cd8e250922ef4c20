import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { KernelEventKind, type KernelView } from '../../base/ports.ts';
import {
  encodePeerMessage,
  type PeerMessage,
  PeerMessageKind,
} from '../../cluster/calls/messages.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { WriteResult } from '../../replication/data-thread/messages/peer-message.ts';
import { Reason } from '../../replication/data-thread/planner/plan-facts.ts';
import { natStatus, replyKeyOf, sameKey } from '../../replication/flows/flow-place.ts';
import { flowText } from '../../replication/flows/flow-text.ts';
import { KeyMemory } from '../../replication/flows/key-memory.ts';
import { packFlows, unpackFlows, withTimeout } from '../../replication/flows/packed-flows.ts';
import { isClosedTcp, isOpenTcp, isReplied } from '../../replication/flows/tcp-tracking.ts';
import { isInjectable } from '../../replication/kernel/refused-attributes.ts';
import type { UnrepliedCandidates } from './unreplied-candidates.ts';
import { sampleSize, UnrepliedSample } from './unreplied-sample.ts';

export interface AsymmetryProbeOptions {
  readonly node: string;
  /** false if this node only answers: it handles asymmetric paths, or may not write to its kernel. */
  readonly asks: () => boolean;
}

export interface AsymmetryProbeDependencies extends NodeContext {
  readonly kernel: KernelView;
  readonly unreplied: UnrepliedCandidates;
  readonly isCandidate: (flow: FlowFields) => boolean;
  readonly hasGroup: (flow: FlowFields) => boolean;
  /** A number that changes at each failover. null while one is under way, or a member does not understand the messages. */
  readonly epochs: () => number | null;
  /** Whether it is a standby of any traffic group. */
  readonly isStandby: () => boolean;
  /** The active node of the flow's group. */
  readonly activeOf: (flow: FlowFields) => string | null;
  readonly forwards: () => boolean;
  /** How many more entries the kernel may be given. */
  readonly capacity: () => number;
}

/** A flow whose requests pass another firewall, and whose replies reach this one. */
export interface Asymmetry {
  readonly requestsVia: string;
  readonly example: string;
  readonly hasGroup: boolean;
}

interface Watched extends Asymmetry {
  /** Until a reply comes, when the entry expires; then, when the reply counts. */
  dueAtMs: number;
  hasReply: boolean;
}

const intervalMs = 2_000;
/** Hosts take so long to follow a failover. */
const settleMs = 3_000;
/** A server repeats its SYN-ACK with growing pauses. Other flows are watched briefly, since their requests may move here unnoticed. */
const watchSeconds = { tcp: 30, others: 6 } as const;
/** If both directions have moved here, the client's ACK follows the SYN-ACK within this time. */
const handshakeMs = 1_500;
const watchedMax = 256;
const rememberedMs = 300_000;

/**
 * Detects asymmetric paths where `replication.asymmetric` is not set, or no traffic group selects the flow. A kernel drops a reply to a flow that it lacks, and sends no event.
 * So a standby that receives packets for other hosts asks the other firewalls for some of their unreplied flows, and creates them in its
 * kernel. A reply to one of them then causes an event. The active node asks in return, since the requests may pass the standby.
 */
export class AsymmetryProbe {
  readonly #options: AsymmetryProbeOptions;
  readonly #dependencies: AsymmetryProbeDependencies;
  readonly #sample: UnrepliedSample;
  readonly #probe = new FlowKeyProbe();
  /** The UDP flows with NAT whose first packets have passed here. */
  readonly #begun = new KeyMemory(1 << 17);
  readonly #watched = new Map<string, Watched>();
  /** The members that wait for the sample under way. */
  readonly #asking = new Set<string>();
  #epochs: number | null = null;
  #settledAtMs = Number.POSITIVE_INFINITY;
  #dueAtMs = Number.NEGATIVE_INFINITY;
  /** The highest so far: the kernel's counters are not read at one instant. */
  #undelivered: number | undefined;
  #wasAsked = false;
  #found: Asymmetry | null = null;
  #foundAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: AsymmetryProbeOptions, dependencies: AsymmetryProbeDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#sample = new UnrepliedSample(dependencies);
  }

  /** Whether a sample may have the flow. */
  isCandidate(flow: FlowFields): boolean {
    if (!this.#dependencies.isCandidate(flow)) return false;
    return this.#watched.size === 0 || !this.#watched.has(this.#probe.set(flow).text());
  }

  /** The newest of the last five minutes. */
  get found(): Asymmetry | null {
    return this.#dependencies.clock.nowMs() - this.#foundAtMs < rememberedMs ? this.#found : null;
  }

  check(): void {
    const nowMs = this.#dependencies.clock.nowMs();
    if (!this.#isSettled() || nowMs < this.#dueAtMs) return;
    this.#dueAtMs = nowMs + intervalMs;
    for (const [name, watched] of this.#watched) {
      if (watched.dueAtMs > nowMs) continue;
      this.#watched.delete(name);
      if (watched.hasReply) this.#note(watched);
    }
    if (this.#options.asks() && this.#isSuspicious()) this.#ask();
  }

  /** An event that a packet or a timeout has caused. */
  onEvent(kind: number, entry: FlowFields): void {
    if (kind === KernelEventKind.new) this.#dependencies.unreplied.noteNew(entry);
    if (entry.protocol === Protocol.udp && entry.status & natStatus) this.#onNatEvent(kind, entry);
    if (this.#watched.size === 0) return;
    const name = this.#probe.set(entry).text();
    const watched = this.#watched.get(name);
    if (watched === undefined) return;
    const hasEnded = kind !== KernelEventKind.update || isClosedTcp(entry);
    if (hasEnded || isOpenTcp(entry)) this.#watched.delete(name);
    else if (isReplied(entry) && !watched.hasReply) {
      watched.hasReply = true;
      watched.dueAtMs = this.#dependencies.clock.nowMs() + handshakeMs;
    }
  }

  /** A stream with NAT is replicated before it can be sampled. Its first reply then passes a standby that never saw it begin. */
  #onNatEvent(kind: number, entry: FlowFields): void {
    const { table, activeOf, isCandidate } = this.#dependencies;
    if (
      !this.#options.asks() ||
      kind === KernelEventKind.destroy ||
      entry.status & ConntrackStatus.assured
    )
      return;
    const probe = this.#probe.set(entry);
    if (kind === KernelEventKind.new) this.#begun.remember(probe);
    if (!isReplied(entry) || this.#begun.has(probe) || this.#watched.has(probe.text())) return;
    const [requestsVia, slot, row] = [activeOf(entry), table.findProbe(probe), new FlowRecord()];
    if (slot >= 0) table.read(slot, row);
    if (requestsVia === null || requestsVia === this.#options.node || isReplied(row)) return;
    if (isCandidate(entry) && this.#isSettled()) this.#note(this.#describe(entry, requestsVia));
  }

  async onRequest({ node, id }: PeerMessage): Promise<void> {
    const { consensus, forwards } = this.#dependencies;
    this.#wasAsked = true;
    if (!this.#isSettled() || !forwards() || this.#asking.has(node)) return;
    this.#asking.add(node);
    const flows = await this.#sample.take().finally(() => this.#asking.delete(node));
    if (flows.length === 0 || !this.#isSettled()) return;
    const sample = { node: this.#options.node, id, operations: packFlows(flows) };
    consensus.sendDirect(node, encodePeerMessage({ kind: PeerMessageKind.sample, ...sample }));
  }

  /** The kernel looks among the tuples of both directions. */
  async onSample({ node, operations }: PeerMessage): Promise<void> {
    const { kernel, table, isCandidate } = this.#dependencies;
    if (!this.#options.asks() || !this.#isSettled()) return;
    const flows = unpackFlows(operations)
      .slice(0, 2 * sampleSize)
      .filter((flow) => isCandidate(flow) && isInjectable(flow));
    const lacked = new Set(flows);
    await kernel.lookup(flows, 'reply', (position, entry) => {
      const flow = flows[position]!;
      lacked.delete(flow);
      // The rules have accepted a reply as a new flow.
      if (isReplied(entry) || !sameKey(entry, replyKeyOf(flow))) return;
      this.#note(this.#describe(flow, node));
    });
    if (!this.#isSettled()) return;
    await this.#watch(
      [...lacked].filter((flow) => table.find(flow) < 0),
      node,
    );
  }

  async #watch(flows: readonly FlowRecord[], requestsVia: string): Promise<void> {
    const { kernel, clock, capacity } = this.#dependencies;
    if (flows.length === 0 || flows.length > capacity() || this.#watched.size >= watchedMax) return;
    const copies: FlowRecord[] = [];
    const names = flows.map((flow) => {
      const seconds = flow.protocol === Protocol.tcp ? watchSeconds.tcp : watchSeconds.others;
      const timeoutSeconds = Math.min(seconds, flow.timeoutSeconds);
      const [name, dueAtMs] = [this.#probe.set(flow).text(), clock.nowMs() + 1000 * timeoutSeconds];
      this.#watched.set(name, { ...this.#describe(flow, requestsVia), dueAtMs, hasReply: false });
      copies.push(withTimeout(flow, timeoutSeconds));
      return name;
    });
    const results = await kernel.order(Reason.copy, copies);
    for (const [at, name] of names.entries()) {
      if (results[at] !== WriteResult.taken) this.#watched.delete(name);
    }
  }

  /** At a failover, a request may pass the former MASTER and its reply the new one. */
  #isSettled(): boolean {
    const { clock, epochs } = this.#dependencies;
    const now = epochs();
    if (now !== this.#epochs) {
      this.#epochs = now;
      this.#settledAtMs = now === null ? Number.POSITIVE_INFINITY : clock.nowMs() + settleMs;
      this.#watched.clear();
    }
    return clock.nowMs() >= this.#settledAtMs;
  }

  #isSuspicious(): boolean {
    const { kernel, isStandby } = this.#dependencies;
    const [wasAsked, before] = [this.#wasAsked, this.#undelivered];
    this.#wasAsked = false;
    this.#undelivered = undefined;
    if (!isStandby()) return wasAsked;
    const packets = kernel.undeliveredPackets();
    this.#undelivered = Math.max(packets, before ?? packets);
    return packets > (before ?? packets);
  }

  #ask(): void {
    const { state, consensus } = this.#dependencies;
    const { node } = this.#options;
    const kind = PeerMessageKind.sampleRequest;
    const request = encodePeerMessage({ kind, node, id: '', operations: new Uint8Array(0) });
    for (const member of state.members()) {
      if (member.id !== node && !isWitness(member)) consensus.sendDirect(member.id, request);
    }
  }

  #describe(flow: FlowFields, requestsVia: string): Asymmetry {
    return { requestsVia, example: flowText(flow), hasGroup: this.#dependencies.hasGroup(flow) };
  }

  #note(found: Asymmetry): void {
    this.#found = found;
    this.#foundAtMs = this.#dependencies.clock.nowMs();
  }
}
