import { membersOf } from '../core/quorum.ts';
import type { RaftCore } from '../core/raft.ts';
import type { ClusterConfig, NodeId } from '../core/types.ts';
import type { Transport } from '../ports.ts';

interface Peer {
  readonly id: NodeId;
  isReachable: boolean;
}

/** Detects changes of `quorum` and `reachable` in the status. It allocates only when something has changed. */
export class Contact {
  readonly #core: RaftCore;
  readonly #transport: Transport;
  #config: ClusterConfig | null = null;
  #peers: readonly Peer[] = [];
  #isLeader = false;
  #hasQuorum = false;

  constructor(core: RaftCore, transport: Transport) {
    this.#core = core;
    this.#transport = transport;
  }

  /** Returns true if the quorum or a member's reachability differs from the previous call. */
  update(isStopped: boolean): boolean {
    const { config, role, now, progress, options } = this.#core.state;
    const isLeader = role === 'leader' && !isStopped;
    const isSameGroup = isLeader === this.#isLeader && config === this.#config;
    if (config !== this.#config) this.#setConfig(config);
    this.#isLeader = isLeader;
    let isChanged = false;
    for (const peer of this.#peers) {
      const heardTick = progress.get(peer.id)?.lastActiveTick;
      const isReachable =
        heardTick === undefined
          ? this.#transport.isReachable(peer.id)
          : now - heardTick <= options.electionTicksMin;
      isChanged ||= isReachable !== peer.isReachable;
      peer.isReachable = isReachable;
    }
    // A leader's quorum depends only on which members are reachable, and counting it allocates.
    if (isLeader && isSameGroup && !isChanged) return false;
    const hadQuorum = this.#hasQuorum;
    this.#hasQuorum = !isStopped && this.#core.hasQuorum;
    return isChanged || hadQuorum !== this.#hasQuorum;
  }

  #setConfig(config: ClusterConfig): void {
    const before = this.#peers;
    this.#config = config;
    this.#peers = membersOf(config)
      .filter((id) => id !== this.#core.state.id)
      .map((id) => before.find((peer) => peer.id === id) ?? { id, isReachable: false });
  }
}
