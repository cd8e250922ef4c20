import { CommandKind, encodeCommand, type ProgressCommand } from '../log/command.ts';
import type { NodeContext } from '../log/node-context.ts';
import type { ConsensusStatus } from '../ports.ts';

/** How much of the log a member has. */
export interface LogProgress {
  /** Known to be durable there up to here. */
  readonly matchIndex: number;
  /** Entries that were committed and that it lacked. */
  readonly behind: number;
}

const intervalMs = 500;

/**
 * How far the members without a vote have come. Only a leader knows; it commits what it knows while that changes, so that whoever waits
 * on another member, or on one that led before, hears it too.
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
    // Of whom it has not heard yet, a new leader has nothing to say.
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

  /** What a leader said last of a member without a vote; null if nothing. */
  of(id: string): LogProgress | null {
    return this.#said.get(id) ?? null;
  }

  /** What is said is an entry of the log too: it must not be news by itself, neither of who follows nor of who is down. */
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
