import type { ConsensusStatus, Logger } from '../../base/ports.ts';
import type { ClusterState } from '../log/cluster-state.ts';
import type { EventLog } from '../log/event-log.ts';
import { activeOf } from '../role/state.ts';

export interface LeadershipWatchDependencies {
  readonly events: EventLog;
  readonly logger: Logger;
  readonly state: ClusterState;
}

/** By member: whether it is a voter. */
type Votes = ReadonlyMap<string, boolean>;

/** Reports each change of the leader, this node's Raft role, the members and the active nodes, as an event and in the log. */
export class LeadershipWatch {
  readonly #node: string;
  readonly #dependencies: LeadershipWatchDependencies;
  #leader: string | null = null;
  #role: ConsensusStatus['role'] | null = null;
  /** null before the first check: the members at the start were not added. */
  #votes: Votes | null = null;
  /** By traffic group. */
  readonly #actives = new Map<string, string | null>();

  /** @param options `node` is the id of this member. */
  constructor({ node }: { readonly node: string }, dependencies: LeadershipWatchDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  check(status: ConsensusStatus): void {
    this.#compareRole(status);
    this.#compareLeader(status);
    this.#compareMembers(status);
  }

  /** Call it only after the log is replayed: earlier activations are history. */
  checkActive(): void {
    const { state, logger } = this.#dependencies;
    for (const group of state.groups()) {
      const [before, active] = [this.#actives.get(group.name) ?? null, activeOf(group)];
      if (active === before) continue;
      this.#actives.set(group.name, active);
      const message = active
        ? `${active} is the active node`
        : `${before} is no longer the active node`;
      logger.info({ active, before, group: group.name, epoch: group.epoch }, message);
    }
  }

  #compareRole({ role, term }: ConsensusStatus): void {
    if (role === this.#role) return;
    this.#role = role;
    const { events, logger } = this.#dependencies;
    events.add('role', `${this.#node} is ${role}`, { role, term });
    // The line for the leader follows.
    if (role !== 'leader') logger.info({ raftRole: role, term }, `This node is a Raft ${role}`);
  }

  #compareLeader({ leader, term }: ConsensusStatus): void {
    if (leader === this.#leader) return;
    this.#leader = leader;
    const message = leader === null ? 'no leader is known' : `${leader} is the leader`;
    this.#dependencies.events.add('leader', message, { leader, term });
    this.#dependencies.logger.info({ leader, term }, message);
  }

  #compareMembers({ members }: ConsensusStatus): void {
    const before = this.#votes;
    if (before !== null && isSame(before, members)) return;
    const after = new Map(members.map(({ id, role }) => [id, role !== 'learner']));
    this.#votes = after;
    if (before === null) return;
    const report = (member: string, change: string): void => {
      this.#dependencies.events.add('members', `${member} ${change}`, { member });
      this.#dependencies.logger.info({ member }, `${member} ${change}`);
    };
    for (const [id, votes] of after) {
      const role = votes ? 'voter' : 'learner';
      if (!before.has(id)) report(id, `was added as a ${role}`);
      else if (before.get(id) !== votes) report(id, `is now a ${role}`);
    }
    for (const id of before.keys()) if (!after.has(id)) report(id, 'was removed');
  }
}

function isSame(votes: Votes, members: ConsensusStatus['members']): boolean {
  if (votes.size !== members.length) return false;
  for (const { id, role } of members) if (votes.get(id) !== (role !== 'learner')) return false;
  return true;
}
