import { listText } from '../../base/wording.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { DrillTraffic } from '../../views/admin-port.ts';
import { sparseMs } from '../judge/session-watch.ts';
import type { MovedGroup, MovingNode } from '../moving-node.ts';
import type { Bar, MoveBlockers } from './move-blockers.ts';
import { pendingMs } from './move-progress.ts';

type Result = Pick<DrillTraffic, 'result' | 'message'>;
type GroupPaths = NonNullable<MovedGroup['pathChecks']>;

interface Arrival {
  readonly origin: string;
  readonly atMs: number;
  /** That of an earlier move, which this one may disprove. */
  readonly bar: Bar | null;
}

/**
 * On a firewall that takes over: records whether the traffic flows after a move that no origin judges, such as a crash.
 * It only listens, because there is no traffic from before to compare with, and no firewall to return to.
 */
export class UnplannedMoves {
  readonly #node: MovingNode;
  readonly #blockers: MoveBlockers;
  /** By traffic group: until when a move is one that its origin judges. */
  readonly #expected = new Map<string, number>();
  readonly #arrivals = new Map<string, Arrival>();
  /** By traffic group: the active node, as of the last check at which this firewall was a standby. */
  readonly #origins = new Map<string, string>();

  constructor(node: MovingNode, blockers: MoveBlockers) {
    this.#blockers = blockers;
    this.#node = node;
  }

  /** Whether the next arrival of these traffic groups is a move that its origin judges. */
  expect(groups: readonly string[], isExpected: boolean): void {
    const { options, dependencies } = this.#node;
    const untilMs = isExpected ? dependencies.clock.nowMs() + pendingMs : 0;
    for (const { name } of options.groups)
      if (groups.includes(name)) this.#expected.set(name, untilMs);
  }

  /** Call it regularly. */
  check(): void {
    for (const group of this.#node.parts.firewall?.groups ?? []) {
      if (!group.pathChecks) continue;
      this.#noteArrival(group);
      this.#conclude(group, group.pathChecks);
    }
  }

  #noteArrival({ name, activity }: MovedGroup): void {
    const { options, dependencies, parts } = this.#node;
    const active = activeOf(dependencies.state.group(name)) ?? options.node;
    if (!activity.mastering && active !== options.node) this.#origins.set(name, active);
    // The survivor of a pair has no quorum, so it cannot become active.
    const hasTakenOver = active === options.node || !parts.consensus.status().quorum;
    const origin = this.#origins.get(name);
    if (origin === undefined || !activity.mastering || !hasTakenOver) return;
    const atMs = dependencies.clock.nowMs();
    const isExpected = atMs < (this.#expected.get(name) ?? 0);
    if (!isExpected) this.#arrivals.set(name, { origin, atMs, bar: this.#blockers.bar });
    this.#origins.delete(name);
    this.#expected.delete(name);
  }

  #conclude({ name, activity }: MovedGroup, pathChecks: GroupPaths): void {
    const { options, dependencies, events } = this.#node;
    const arrival = this.#arrivals.get(name);
    if (arrival === undefined) return;
    const isEarly = dependencies.clock.nowMs() < arrival.atMs + sparseMs || pathChecks.isArriving;
    const { answered, silent } = pathChecks.traffic.watchAnswers();
    const isComplete = answered.length > 0 && silent.length === 0;
    if (activity.mastering && isEarly && !isComplete) return;
    pathChecks.traffic.endWatch();
    this.#arrivals.delete(name);
    const failure = pathChecks
      .statusOf(options.node)
      ?.findings.find(({ state }) => state === 'fails');
    const result: Result = failure
      ? { result: 'failed', message: `${failure.message}.` }
      : resultOf(answered, silent);
    if (result.result === 'passed' && this.#blockers.bar === arrival.bar)
      this.#blockers.noteSuccess();
    events.noteAction({
      kind: 'move',
      atMs: Date.now(),
      move: 'failover',
      origin: arrival.origin,
      target: options.node,
      isUndone: false,
      ...result,
    });
  }
}

/** The answers on one interface may be those of a session with the firewall itself. */
function resultOf(answered: readonly string[], silent: readonly string[]): Result {
  if (answered.length === 0)
    return { result: 'untested', message: 'raftwalld saw no TCP traffic to judge it by.' };
  const answers = `Hosts on ${listText(answered)} answered TCP traffic.`;
  if (silent.length === 0) return { result: 'passed', message: answers };
  const message = `${answers} No host on ${listText(silent)} did.`;
  return { result: answered.length > 1 ? 'passed' : 'untested', message };
}
