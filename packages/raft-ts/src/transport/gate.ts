import type { Index, NodeId } from '../core/types.ts';
import type { StrangerPolicy } from '../ports.ts';

export interface GateDependencies {
  readonly isMember: (peer: NodeId) => boolean;
  /** See `TcpTransportDependencies`. */
  readonly mayHaveOlderMembers: () => boolean;
}

/** Applies the `StrangerPolicy` to connections. Without a policy it admits every node. */
export class Gate {
  policy: StrangerPolicy | null = null;
  readonly #dependencies: GateDependencies;

  constructor(dependencies: GateDependencies) {
    this.#dependencies = dependencies;
  }

  isStranger(peer: NodeId): boolean {
    return this.policy !== null && !this.#dependencies.isMember(peer);
  }

  /** @param joinedAt Null if the peer runs an older release. */
  admits(peer: NodeId, joinedAt: Index | null): boolean {
    if (this.policy === null || !this.isStranger(peer)) return true;
    const unknown = this.#dependencies.mayHaveOlderMembers() ? null : 0;
    return this.policy.admits(peer, joinedAt ?? unknown);
  }
}
