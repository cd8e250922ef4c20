import { proposeRequest } from '../cluster/calls/propose-request.ts';
import { CommandKind } from '../cluster/log/command.ts';
import type { TokenRecord, TokenTable } from '../cluster/log/token-table.ts';
import type { AdministeredNode } from './member/administered-node.ts';

/** The token records in the replicated state. */
export class TokenLog {
  readonly #node: AdministeredNode;

  constructor(node: AdministeredNode) {
    this.#node = node;
  }

  get applied(): Pick<TokenTable, 'revision' | 'all' | 'lacks'> {
    return this.#node.dependencies.state.tokens;
  }

  /** Index of the entry that added a member, 0 for a first one; null if it is not a member. It changes when the id joins again. */
  joinedAt(id: string): number | null {
    const { config } = this.#node.dependencies.state;
    if (config === null) return 0;
    return Object.hasOwn(config.addresses, id) ? (config.joinedAt[id] ?? 0) : null;
  }

  /** @returns Whether the record is surely committed. */
  async commit(record: TokenRecord): Promise<boolean> {
    if (!this.applied.lacks(record)) return true;
    const log = { ...this.#node.dependencies, ...this.#node.parts };
    return await proposeRequest({ kind: CommandKind.token, record }, log).then(
      () => true,
      () => false,
    );
  }
}
