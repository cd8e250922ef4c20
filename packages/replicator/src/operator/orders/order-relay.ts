import { formats, topic } from '../../cluster/calls/topic.ts';
import type { FlowOrder } from '../../views/admin-port.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import type { StepResult } from '../member/local-flows.ts';

/** With an index it is the step `follow` of `LocalFlows`, and otherwise `carryOut`. */
export interface OrderStep {
  readonly order: FlowOrder;
  readonly index?: number;
}

export type StepAnswer =
  | { readonly kind: 'done'; readonly result: StepResult }
  | { readonly kind: 'failed'; readonly message: string }
  | { readonly kind: 'silent' };

/** Has a member fetch a step from its sender, and run it. */
export const orderResult = topic<[id: string, sender: string], StepAnswer>(
  'order-result',
  formats.words(formats.text),
  formats.json(),
);

/** The step with this id. It is handed out once. */
export const orderStep = topic('order-step', formats.text, formats.json<OrderStep>());

/** A member that runs has fetched its step by then. */
const fetchMs = 2_000;
const stepMs = 120_000;

/**
 * Runs a step of an order on any firewall, with or without a quorum. The request only names the step, and the member fetches it from the
 * sender. So a request that has waited, as for a frozen daemon, cannot delete the connections of a later time.
 */
export class OrderRelay {
  readonly #node: AdministeredNode;
  /** By id, until the member has fetched them. */
  readonly #offered = new Map<string, OrderStep>();

  constructor(node: AdministeredNode) {
    const { calls } = node.parts;
    this.#node = node;
    calls.serve(orderStep, (id) => this.#handOut(id));
    calls.serve(orderResult, ([id, sender]) => this.#fetchAndRun(sender, id).catch(failureOf));
  }

  async run(member: string, step: OrderStep): Promise<StepAnswer> {
    const { options, dependencies, parts } = this.#node;
    if (member === options.node) return await this.#runHere(step).catch(failureOf);
    const id = this.#node.newId();
    const startMs = dependencies.clock.nowMs();
    const isAwaited = (): boolean => {
      if (this.#offered.has(id)) return dependencies.clock.nowMs() - startMs < fetchMs;
      return parts.consensus.status().members.some((it) => it.id === member && it.connected);
    };
    this.#offered.set(id, step);
    const answer = await parts.calls.ask(member, orderResult, [id, options.node], {
      timeoutMs: stepMs,
      isAwaited,
    });
    this.#offered.delete(id);
    return answer ?? { kind: 'silent' };
  }

  #handOut(id: string): OrderStep | undefined {
    const step = this.#offered.get(id);
    this.#offered.delete(id);
    return step;
  }

  async #fetchAndRun(sender: string, id: string): Promise<StepAnswer> {
    const { clock } = this.#node.dependencies;
    const deadlineMs = clock.nowMs() + fetchMs;
    const step = await this.#node.parts.calls.ask(sender, orderStep, id, { timeoutMs: fetchMs });
    if (step === null || clock.nowMs() > deadlineMs) return { kind: 'silent' };
    return await this.#runHere(step);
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
