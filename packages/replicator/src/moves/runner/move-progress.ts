import { until } from '../../base/tasks.ts';
import type { Whereabouts } from '../judge/session-watch.ts';
import type { MovePlan } from '../machine/state.ts';
import { activeNodeOf, type MovingNode } from '../moving-node.ts';

/** VRRP has moved the VIPs by then, even with a long advertisement interval. */
export const pendingMs = 30_000;

/** Follows in the log where the traffic of a planned move is. */
export class MoveProgress {
  readonly plan: MovePlan;
  /** The firewall that has got the traffic. Before the move, the first that may. */
  target: string;
  hasMoved = false;
  readonly #node: MovingNode;
  #sinceIndex = 0;
  #dueAtMs = 0;

  constructor(node: MovingNode, plan: MovePlan) {
    this.#node = node;
    this.plan = plan;
    this.target = plan.targets[0]!;
  }

  get state(): Whereabouts {
    const { state, clock } = this.#node.dependencies;
    const { groups, targets } = this.plan;
    // The log also shows an activation that was over between two polls.
    const arrivals = state.activations.decided.filter(
      (it) => it.index > this.#sinceIndex && it.refusedReason === null && targets.includes(it.node),
    );
    const hasArrived = (group: string): boolean => arrivals.some((it) => it.group === group);
    const isThere = (group: string): boolean =>
      targets.includes(activeNodeOf(this.#node, group) ?? '');
    this.target = arrivals.findLast((it) => it.group === groups[0])?.node ?? this.target;
    this.hasMoved ||= groups.every(hasArrived);
    if (!this.hasMoved) return clock.nowMs() < this.#dueAtMs ? 'pending' : 'over';
    return groups.every(isThere) ? 'moved' : 'over';
  }

  /** The move may begin now. */
  start(): void {
    const { state, clock } = this.#node.dependencies;
    this.#sinceIndex = state.activations.decided.at(-1)?.index ?? 0;
    this.#dueAtMs = clock.nowMs() + pendingMs;
  }

  cancel(): void {
    this.#dueAtMs = 0;
  }

  async untilDecided(): Promise<void> {
    const isDecided = (): boolean => this.state !== 'pending';
    await until(this.#node.dependencies.clock, isDecided, { timeoutMs: pendingMs });
  }
}
