import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { RefusalError } from '../errors.ts';
import { Verdict } from '../path/peer-message.ts';
import { Reason } from '../path/plan-facts.ts';
import type { Firewall } from './firewall.ts';

/**
 * What a person wants to become of flows (rule K16). Only where the kernel is the truth: it is done in this kernel, and goes from
 * there by the log into the table and the other kernels, as if it had happened by itself. (The kernel does not echo what a node
 * does itself.)
 */
export class FlowOrders {
  readonly #firewall: Firewall | null;

  /** @param firewall null on a witness */
  constructor(firewall: Firewall | null) {
    this.#firewall = firewall;
  }

  /**
   * Ends flows.
   * @param flows At most some hundred: one send.
   * @returns How many of them this kernel had; those of groups in which another node is active are left alone.
   * @throws {RefusalError} `not-active` if this node is active in no group.
   */
  delete(flows: readonly FlowFields[]): Promise<number> {
    return this.#carryOut(flows, Reason.delete);
  }

  /** Sets the mark that each of the flows carries, and nothing else; else as `delete`. */
  mark(flows: readonly FlowFields[], mark: number): Promise<number> {
    for (const flow of flows) {
      flow.mark = mark;
      flow.attributes = FlowAttribute.mark;
    }
    return this.#carryOut(flows, Reason.mark);
  }

  async #carryOut(flows: readonly FlowFields[], reason: number): Promise<number> {
    if (this.#firewall === null) {
      const message = 'a witness carries no flows; they are changed on the active node';
      throw new RefusalError('not-active', message);
    }
    const { kernel } = this.#firewall.context;
    const groups = this.#firewall.groups.filter(({ applier }) => applier.mode === 'active');
    if (groups.length === 0) {
      throw new RefusalError('not-active', 'flows are changed on the active node');
    }
    const own = flows.filter((flow) => groups.some(({ domain }) => domain.contains(flow)));
    if (own.length === 0) return 0;
    const verdicts = await kernel.order(reason, own);
    for (const [at, flow] of own.entries()) {
      const capture = groups.find(({ domain }) => domain.contains(flow))?.parts.capture;
      // One that the kernel lacks has ended too.
      if (reason === Reason.delete && verdicts[at]! >= 0) capture?.deleted(flow);
      else if (verdicts[at] === Verdict.taken && capture?.running) capture.adopt(flow);
    }
    for (const { parts } of groups) parts.capture.flush();
    return verdicts.filter((it) => it === Verdict.taken).length;
  }
}
