import { FlowRecord } from '@raftwall/flow-table';
import { replyKeyOf, sameKey } from '../flows/flow-place.ts';
import { unpackFlows } from '../flows/packed-flows.ts';
import { isReplied } from '../flows/tcp-tracking.ts';
import { isInjectable } from '../inject/refused-attributes.ts';
import type { HeldReply, ReplyQueue } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import {
  askFirewalls,
  BatchPool,
  type GateDependencies,
  type GateOptions,
} from './first-replies.ts';
import { flowsPerMessageMax, type PeerMessage, PeerMessageKind } from './messages.ts';

export interface RefusalGateDependencies extends GateDependencies {
  readonly refusalQueue: ReplyQueue;
}

interface Refusal {
  readonly id: number;
  readonly key: FlowRecord;
}

interface Question {
  readonly held: readonly Refusal[];
  readonly awaited: Set<string>;
  readonly deadlineMs: number;
  /** What the other firewalls have answered so far. */
  readonly flows: FlowRecord[];
}

/** The copy is needed for this packet only. */
const timeoutSeconds = 1;

/**
 * Asymmetric paths: lets an RST or an ICMP error reach the client whose first packet has passed another firewall. This kernel gets a
 * short-lived copy of the unreplied flow. Nothing is replicated, and no other kernel changes (ADR 16). The kernel's queue limits the number
 * of packets.
 */
export class RefusalGate {
  readonly #options: GateOptions;
  readonly #dependencies: RefusalGateDependencies;
  readonly #alarm: Alarm;
  readonly #batches: BatchPool;
  /** Oldest first. */
  readonly #questions = new Map<string, Question>();

  constructor(options: GateOptions, dependencies: RefusalGateDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#giveUp(dependencies.clock.nowMs()));
    this.#batches = new BatchPool(dependencies.kernel);
  }

  start(): void {
    this.#dependencies.refusalQueue.listen((packets) => {
      for (let start = 0; start < packets.length; start += flowsPerMessageMax) {
        void this.#ask(packets.slice(start, start + flowsPerMessageMax).map(refusalOf));
      }
    });
  }

  stop(): void {
    this.#alarm.stop();
    this.#giveUp(Number.POSITIVE_INFINITY);
  }

  /** It waits for all firewalls, because two of them may have handed out the same NAT port. */
  async onAnswer({ node, id, operations }: PeerMessage): Promise<void> {
    const question = this.#questions.get(id);
    if (!question?.awaited.has(node)) return;
    const { held, awaited, flows } = question;
    flows.push(...unpackFlows(operations));
    awaited.delete(node);
    if (awaited.size > 0) return;
    this.#questions.delete(id);
    const refused = new Set(held.flatMap(({ key }) => refusedFlowOf(key, flows) ?? []));
    try {
      await this.#batches.execute((batch) => {
        for (const flow of refused) batch.create(flow, { timeoutSeconds, withStatus: true });
      });
    } finally {
      this.#release(held);
    }
  }

  async #ask(packets: readonly Refusal[]): Promise<void> {
    const { kernel, clock } = this.#dependencies;
    const known = new Set<Refusal>();
    const keys = packets.map(({ key }) => key);
    const onFound = (position: number): void => void known.add(packets[position]!);
    await kernel.lookup(keys, 'original', onFound).catch(() => undefined);
    this.#release([...known]);
    const held = packets.filter((it) => !known.has(it));
    if (held.length === 0) return;
    const { node } = this.#options;
    const question = { node, kind: PeerMessageKind.refusal, flows: held.map(({ key }) => key) };
    const { id, awaited } = askFirewalls(question, this.#dependencies);
    const deadlineMs = clock.nowMs() + this.#options.deadlineMs;
    if (awaited.size === 0) this.#release(held);
    else {
      this.#questions.set(id, { held, awaited, deadlineMs, flows: [] });
      this.#alarm.set(deadlineMs);
    }
  }

  #giveUp(untilMs: number): void {
    for (const [id, { held, deadlineMs }] of this.#questions) {
      if (deadlineMs > untilMs) {
        this.#alarm.set(deadlineMs);
        return;
      }
      this.#questions.delete(id);
      this.#release(held);
    }
  }

  #release(held: readonly Refusal[]): void {
    if (held.length > 0) this.#dependencies.refusalQueue.release(held.map(({ id }) => id));
  }
}

function refusalOf({ id, key: tuple }: HeldReply): Refusal {
  const key = new FlowRecord();
  key.copyKeyFrom(tuple);
  return { id, key };
}

/** A replied flow is left to the log, since the expiry of a copy would delete it there. */
function refusedFlowOf(key: FlowRecord, flows: readonly FlowRecord[]): FlowRecord | undefined {
  const found = flows.filter((it) => sameKey(replyKeyOf(it), key));
  const isSure = found.every((it) => !isReplied(it) && sameKey(it, found[0]!));
  return isSure ? found.find(isInjectable) : undefined;
}
