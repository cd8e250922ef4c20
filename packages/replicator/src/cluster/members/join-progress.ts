import type { ConsensusStatus } from '../../base/ports.ts';
import { CommandKind, encodeCommand, type ProgressCommand } from '../log/command.ts';
import type { NodeContext } from '../log/node-context.ts';

/** How much of the log a member has. */
export interface LogProgress {
  /** The last index that is known to be durable on that member. */
  readonly matchIndex: number;
  /** The number of committed entries that it lacked. */
  readonly behind: number;
}

const intervalMs = 500;

/**
 * The progress of the learners. Only the leader knows it, so the leader commits it while it changes. A client that waits
 * on a follower, or on a former leader, then sees it too.
 */
export class JoinProgress {
  readonly #dependencies: NodeContext;
  readonly #said = new Map<string, LogProgress>();
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: NodeContext) {
    this.#dependencies = dependencies;
  }

  check({ role, quorum, members, commitIndex }: ConsensusStatus): void {
    const { consensus, clock, tasks } = this.#dependencies;
    const learners = members.filter((member) => member.role === 'learner');
    const ids = new Set(learners.map(({ id }) => id));
    for (const id of this.#said.keys()) if (!ids.has(id)) this.#said.delete(id);
    const isDue = clock.nowMs() - this.#lastMs >= intervalMs;
    if (role !== 'leader' || !quorum || !isDue) return;
    // A new leader does not know a learner's progress before its first answer.
    const known = learners.flatMap(({ id, matchIndex }) =>
      matchIndex === null ? [] : [{ id, matchIndex }],
    );
    const news = known.find(({ id, matchIndex }) => this.#isNews(id, matchIndex, commitIndex));
    if (news === undefined) return;
    this.#lastMs = clock.nowMs();
    const { id: node, matchIndex } = news;
    const command = encodeCommand({ kind: CommandKind.progress, node, matchIndex, commitIndex });
    tasks.run('progress', () => consensus.propose(command));
  }

  onApplied({ node, matchIndex, commitIndex }: ProgressCommand): void {
    this.#said.set(node, { matchIndex, behind: behindOf(matchIndex, commitIndex) });
  }

  /** A learner's last committed progress; null if there is none. */
  of(id: string): LogProgress | null {
    return this.#said.get(id) ?? null;
  }

  /** A progress report is a log entry too. It must not cause the next report, whether the learner has caught up or is down. */
  #isNews(id: string, matchIndex: number, commitIndex: number): boolean {
    const said = this.of(id);
    if (said === null) return true;
    const isBehind = matchIndex < commitIndex;
    return isBehind !== said.behind > 0 || (isBehind && matchIndex !== said.matchIndex);
  }
}

/** A leader may have sent more than is committed. */
export function behindOf(matchIndex: number, commitIndex: number): number {
  return Math.max(0, commitIndex - matchIndex);
}
