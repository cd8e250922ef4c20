import type { ConsensusStatus } from '../ports.ts';
import type { EventLog } from '../views/event-log.ts';

export interface LeadershipWatchDependencies {
  readonly events: EventLog;
}

/** Roles in the log without who happens to lead: a vote is what a person gives or takes. */
type Votes = ReadonlyMap<string, boolean>;

/** Tells people who leads, what part this member has in the log, and who its members are, whenever that changes. */
export class LeadershipWatch {
  readonly #node: string;
  readonly #dependencies: LeadershipWatchDependencies;
  #leader: string | null = null;
  #role: ConsensusStatus['role'] | null = null;
  /** null before the first look: who was a member all along was not added. */
  #votes: Votes | null = null;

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

  #compareRole({ role, term }: ConsensusStatus): void {
    if (role === this.#role) return;
    this.#role = role;
    this.#dependencies.events.add('role', `${this.#node} is ${role}`, { role, term });
  }

  #compareLeader({ leader, term }: ConsensusStatus): void {
    if (leader === this.#leader) return;
    this.#leader = leader;
    const message = leader === null ? 'no leader is known' : `${leader} leads`;
    this.#dependencies.events.add('leader', message, { leader, term });
  }

  #compareMembers({ members }: ConsensusStatus): void {
    const before = this.#votes;
    if (before !== null && isSame(before, members)) return;
    const after = new Map(members.map(({ id, role }) => [id, role !== 'learner']));
    this.#votes = after;
    if (before === null) return;
    const tell = (member: string, change: string): void =>
      this.#dependencies.events.add('members', `${member} ${change}`, { member });
    for (const [id, votes] of after) {
      if (!before.has(id)) tell(id, votes ? 'was added with a vote' : 'was added');
      else if (before.get(id) !== votes) tell(id, votes ? 'has a vote' : 'has no vote any more');
    }
    for (const id of before.keys()) if (!after.has(id)) tell(id, 'was removed');
  }
}

function isSame(votes: Votes, members: ConsensusStatus['members']): boolean {
  if (votes.size !== members.length) return false;
  for (const { id, role } of members) if (votes.get(id) !== (role !== 'learner')) return false;
  return true;
}
