import type { FlowFields, FlowKeyFields } from '@raftwall/flow-table';
import type { TableNode } from './table-node.ts';

/** Whose kernel is the truth about a flow: the active node of its traffic group, at the time this is made. */
export class Owners {
  readonly #node: TableNode;
  /** In the order of the configured groups. */
  readonly #active: readonly (string | null)[];

  constructor(node: TableNode) {
    this.#node = node;
    const groups = node.options.groups.map(({ name }) => node.dependencies.state.group(name));
    this.#active = groups.map(({ released, node: active }) => (released ? null : active));
  }

  /** @returns null if no group has the flow, or nobody is active for its group */
  of(flow: FlowFields): string | null {
    return this.#active[this.#node.selectors.indexOf(flow)] ?? null;
  }

  /** The same of a flow that only its key is known of. */
  ofKey(key: FlowKeyFields): string | null {
    const { selectors, dependencies } = this.#node;
    return this.#active[selectors.indexOfKey(dependencies.table, key)] ?? null;
  }
}
