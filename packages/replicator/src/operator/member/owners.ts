import type { FlowFields, FlowKeyFields } from '@raftwall/flow-table';
import { activeOf } from '../../cluster/role/state.ts';
import type { TableNode } from './table-node.ts';

/** Whose kernel is the truth about a flow: the active node of its traffic group, at the time this is made. */
export class Owners {
  readonly #node: TableNode;
  /** In the order of the configured groups. */
  readonly #active: readonly (string | null)[];

  /** @param ownGroups those that this node forwards, whichever node the log names */
  constructor(node: TableNode, ownGroups: readonly string[] = []) {
    const { options, dependencies } = node;
    this.#node = node;
    this.#active = options.groups.map(({ name }) =>
      ownGroups.includes(name) ? options.node : activeOf(dependencies.state.group(name)),
    );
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
