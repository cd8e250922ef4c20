import { never } from '../../cluster/role/deadlines.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { MoveBlockers } from '../move-blockers.ts';
import type { MovedGroup, MovingNode } from '../moving-node.ts';
import { beginMs, isReachable, type PlannedMoves } from './planned-moves.ts';
import { beginMove, endMove, type MovePlan } from './supervisor-topic.ts';

export interface FailbacksDependencies {
  readonly blockers: MoveBlockers;
  readonly moves: Pick<PlannedMoves, 'differenceOf'>;
  /** This firewall is judging a move that it has begun as the carrier. */
  readonly isSupervising: () => boolean;
}

/** Large rulesets and sets can take a minute to list. */
const comparisonMs = 60_000;

/** On a standby with the higher priority: VRRP may give it the VIPs only if it is no worse than the MASTER, and that is ready to judge the move. */
export class Failbacks {
  readonly #node: MovingNode;
  readonly #dependencies: FailbacksDependencies;
  readonly #preparing = new Set<string>();
  /** The groups whose wait is in the timeline. */
  readonly #reported = new Set<string>();

  constructor(node: MovingNode, dependencies: FailbacksDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** Call it regularly. */
  check(): void {
    const { blockers, isSupervising } = this.#dependencies;
    blockers.check();
    for (const group of this.#node.parts.firewall?.groups ?? []) {
      const { name, state } = group;
      if (!isCandidate(group)) {
        blockers.allowFailback(name, null);
        this.#reported.delete(name);
      } else if (state.awaitsSupervisor && !this.#preparing.has(name) && !isSupervising()) {
        this.#preparing.add(name);
        void this.#prepare(group).finally(() => this.#preparing.delete(name));
      }
    }
  }

  async #prepare(group: MovedGroup): Promise<void> {
    const { options, dependencies, parts } = this.#node;
    const committed = dependencies.state.group(group.name);
    const [origin, epoch] = [activeOf(committed), committed.epoch];
    // It has just lost the VIPs, and the log does not have the new MASTER yet.
    if (origin === options.node) return;
    if (origin !== null) {
      if (await this.#isWorse(group, origin)) return;
      const id = this.#node.newId();
      const plan: MovePlan = {
        id,
        kind: 'failback',
        groups: [group.name],
        targets: [options.node],
      };
      const call = { timeoutMs: beginMs, isAwaited: () => isReachable(this.#node, origin) };
      const answer = await parts.calls.ask(origin, beginMove, plan, call);
      if (answer === 'busy' || answer === 'failback') return;
      // The rules may have changed meanwhile.
      if ((await this.#isWorse(group, origin)) || !isCandidate(group))
        return void (await parts.calls.ask(origin, endMove, { id, isCancelled: true }));
    }
    this.#dependencies.blockers.allowFailback(group.name, epoch);
    group.dispatch({ kind: 'poll' });
  }

  async #isWorse({ name }: MovedGroup, origin: string): Promise<boolean> {
    const { options, events } = this.#node;
    const { moves } = this.#dependencies;
    const difference = await moves.differenceOf(origin, options.node, comparisonMs);
    if (difference === null) return false;
    if (!this.#reported.has(name))
      events.noteAction({ kind: 'failback-waits', atMs: Date.now(), origin, difference });
    this.#reported.add(name);
    return true;
  }
}

function isCandidate({ state }: MovedGroup): boolean {
  return state.readiness.name === 'ready' && state.outranksSinceMs !== never;
}
