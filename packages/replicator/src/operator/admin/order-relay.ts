import { randomUUID } from 'node:crypto';
import type { FlowOrder } from '../views/admin-port.ts';
import type { AdministeredNode } from './administered-node.ts';
import type { StepResult } from './local-flows.ts';
import type { PeerDocuments } from './peer-documents.ts';

/** With an index it is the step `follow` of `LocalFlows`, and otherwise `carryOut`. */
export interface OrderStep {
  readonly order: FlowOrder;
  readonly index?: number;
}

/** `older`: the member's release takes no orders from others. */
export type StepAnswer =
  | { readonly kind: 'done'; readonly result: StepResult }
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'older' | 'silent' };

/** A member that runs has fetched its step by then. */
const fetchMs = 2_000;
const stepMs = 120_000;

/**
 * Runs a step of an order on any firewall, with or without a quorum. The request only names the step, and the member fetches it from the
 * sender. So a request that has waited, as for a frozen daemon, cannot delete the connections of a later time.
 */
export class OrderRelay {
  readonly #node: AdministeredNode;
  readonly #documents: PeerDocuments | undefined;
  /** By id, until the member has fetched them. */
  readonly #offered = new Map<string, OrderStep>();

  constructor(node: AdministeredNode, documents: PeerDocuments | undefined) {
    this.#node = node;
    this.#documents = documents;
    documents?.serve((name) => {
      const [topic, id = '', sender = ''] = name.split(' ');
      if (topic === 'order-step') return this.#handOut(id);
      if (topic !== 'order-result') return undefined;
      return this.#fetchAndRun(documents, sender, id)
        .catch(failureOf)
        .then((answer) => JSON.stringify(answer));
    });
  }

  async run(member: string, step: OrderStep): Promise<StepAnswer> {
    const { options, dependencies, parts } = this.#node;
    if (member === options.node) return await this.#runHere(step).catch(failureOf);
    const id = randomUUID();
    const startMs = dependencies.clock.nowMs();
    const isAwaited = (): boolean => {
      if (this.#offered.has(id)) return dependencies.clock.nowMs() - startMs < fetchMs;
      return parts.consensus.status().members.some((it) => it.id === member && it.connected);
    };
    this.#offered.set(id, step);
    const name = `order-result ${id} ${options.node}`;
    const text = await this.#documents?.request(member, name, stepMs, isAwaited);
    this.#offered.delete(id);
    if (text === '') return { kind: 'older' };
    return text ? (JSON.parse(text) as StepAnswer) : { kind: 'silent' };
  }

  #handOut(id: string): string {
    const step = this.#offered.get(id);
    this.#offered.delete(id);
    return step === undefined ? '' : JSON.stringify(step);
  }

  async #fetchAndRun(documents: PeerDocuments, sender: string, id: string): Promise<StepAnswer> {
    const { clock } = this.#node.dependencies;
    const deadlineMs = clock.nowMs() + fetchMs;
    const text = await documents.fetch(sender, `order-step ${id}`, fetchMs);
    if (text === null || clock.nowMs() > deadlineMs) return { kind: 'silent' };
    return await this.#runHere(JSON.parse(text) as OrderStep);
  }

  async #runHere({ order, index }: OrderStep): Promise<StepAnswer> {
    const { flows } = this.#node.parts;
    if (flows === null) return { kind: 'silent' };
    const result = await (index === undefined ? flows.carryOut(order) : flows.follow(order, index));
    return { kind: 'done', result };
  }
}

function failureOf({ message }: Error): StepAnswer {
  return { kind: 'failed', message };
}
