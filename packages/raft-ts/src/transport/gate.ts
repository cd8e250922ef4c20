import type { Index, NodeId } from '../core/types.ts';
import type { StrangerPolicy } from '../ports.ts';

export interface GateDependencies {
  readonly isMember: (peer: NodeId) => boolean;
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

  admits(peer: NodeId, joinedAt: Index): boolean {
    return this.policy === null || !this.isStranger(peer) || this.policy.admits(peer, joinedAt);
  }
}
