import type { FlowFields } from '@raftwall/flow-table';
import { Turns } from '../../base/tasks.ts';
import { type Matches, matchKernel } from '../../health/coverage/explain-answers.ts';
import type { FlowOrder, FlowQuery } from '../../views/admin-port.ts';
import { type FlowTest, KernelSnapshot } from '../member/kernel-snapshot.ts';
import type { LocalFlows, StepResult } from '../member/local-flows.ts';
import { isInCharge } from './flow-orders.ts';
import { OrderRun } from './order-run.ts';
import type { TargetFirewall } from './order-target.ts';

/** Serves the operator's listings and orders from this firewall's kernel. */
export class FirewallFlows implements LocalFlows {
  readonly #firewall: TargetFirewall;
  /** An order keeps the entries of its dump in memory, so one runs at a time. */
  readonly #turns = new Turns();

  constructor(firewall: TargetFirewall) {
    this.#firewall = firewall;
  }

  get forwards(): boolean {
    return this.#firewall.groups.some((it) => isInCharge(it) || it.parts.isForwarding());
  }

  groupsInCharge(): readonly string[] {
    return this.#firewall.groups.filter(isInCharge).map(({ name }) => name);
  }

  isReplicable(entry: FlowFields): boolean {
    const parts = this.#firewall.groupOfFlow(entry)?.parts;
    if (!parts?.domain.contains(entry)) return false;
    return parts.admission.isAdmitted(entry) || parts.table.find(entry) >= 0;
  }

  snapshot(isWanted: FlowTest, key?: string): Promise<KernelSnapshot> {
    return KernelSnapshot.take(this.#firewall.context.kernel, isWanted, key);
  }

  match(query: FlowQuery & { readonly limit: number }): Promise<Matches> {
    const { context, groups } = this.#firewall;
    const censuses = groups.filter(isInCharge).map(({ parts }) => parts.census);
    return matchKernel(query, censuses, context);
  }

  carryOut(order: FlowOrder): Promise<StepResult> {
    return this.#turns.take(() => new OrderRun(this.#firewall, order).carryOut());
  }

  follow(order: FlowOrder, index: number): Promise<StepResult> {
    return this.#turns.take(() => new OrderRun(this.#firewall, order).follow(index));
  }
}
