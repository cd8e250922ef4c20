import { membersOf } from '../core/quorum.ts';
import type { RaftCore } from '../core/raft.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { TimingOptions } from '../options.ts';
import type { Clock, StrangerPolicy } from '../ports.ts';

/** The known members need this long to connect after a start. */
const waitMsMin = 2_000;
const waitElections = 2;

export interface StrangersDependencies {
  readonly core: RaftCore;
  readonly clock: Clock;
}

/**
 * Raft must accept a leader or candidate that was added by an entry which this member lacks (dissertation, section 4.1). A member
 * that has a leader gets such entries from it, so it refuses every stranger. Without a leader it admits those that were added after
 * its commit index: any other one was removed, or never added.
 */
export class Strangers implements StrangerPolicy {
  readonly #waitMs: number;
  readonly #dependencies: StrangersDependencies;
  /** Null while there is a quorum. */
  #leaderlessSinceMs: number | null;

  constructor({ electionTimeoutMsMax }: TimingOptions, dependencies: StrangersDependencies) {
    this.#waitMs = Math.max(waitMsMin, waitElections * electionTimeoutMsMax);
    this.#dependencies = dependencies;
    this.#leaderlessSinceMs = dependencies.clock.nowMs();
  }

  get ownJoinedAt(): Index {
    const { configs, id } = this.#dependencies.core.state;
    return configs.joinedAt.get(id) ?? 0;
  }

  noteQuorum(hasQuorum: boolean): void {
    if (hasQuorum) this.#leaderlessSinceMs = null;
    else this.#leaderlessSinceMs ??= this.#dependencies.clock.nowMs();
  }

  admits(peer: NodeId, joinedAt: Index): boolean {
    const { core, clock } = this.#dependencies;
    const { id, configs, commit, leader, isStateLost } = core.state;
    // The transport learns of a new configuration a turn later.
    if (configs.addresses.has(peer)) return true;
    // A joining node may know only some members from its options, and so may one that has lost its state.
    const knowsMembers = !isStateLost && membersOf(configs.oldest).includes(id);
    if (knowsMembers && joinedAt <= commit) return false;
    // The entries that the leader is sending may be from before it joined.
    if (peer === leader) return true;
    const sinceMs = this.#leaderlessSinceMs;
    return sinceMs !== null && clock.nowMs() - sinceMs >= this.#waitMs;
  }
}
