import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import type { Comparison } from '../../health/comparison.ts';
import type { Problem } from '../../views/health.ts';
import type { NodeStatus } from '../../views/status.ts';
import { type MoveRequest, rulesOf } from '../machine/kinds.ts';
import type { MovePlan } from '../machine/state.ts';
import { activeNodeOf, isReady, type MovingNode } from '../moving-node.ts';
import type { Switchover } from '../switchover.ts';

export interface TargetCheckDependencies {
  readonly switchover: Pick<Switchover, 'failedMoveOf'>;
  readonly status: () => NodeStatus;
  readonly comparison: Pick<Comparison, 'problems' | 'compareNow' | 'hasCompared'> | undefined;
}

/** With any of these, a firewall treats forwarded packets differently. */
const forwardingCodes: readonly string[] = [
  'rules-differ',
  'sets-differ',
  'vips-differ',
  'interfaces-differ',
  'multipath-nat',
];
/** The comparison reports a new difference of the rules after 6 s. */
const comparisonMs = 7_000;

/** The origin does not carry the traffic any more. */
export class ElsewhereError extends Error {}

/** Chooses the firewalls that may get the traffic of a move: those that are no worse than its origin. */
export class TargetCheck {
  readonly #node: MovingNode;
  readonly #dependencies: TargetCheckDependencies;

  constructor(node: MovingNode, dependencies: TargetCheckDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** @throws {RefusalError | ElsewhereError} If the target is worse, or every ready firewall is. */
  async plan(request: MoveRequest): Promise<MovePlan> {
    const { options, parts } = this.#node;
    const { origin, target } = request;
    const { comparison } = this.#dependencies;
    const isCarried = (group: string): boolean => activeNodeOf(this.#node, group) === origin;
    const groups = request.groups ?? options.groups.map(({ name }) => name).filter(isCarried);
    if (origin === null) return { targets: [target!], groups: [] };
    const isLeaving = request.kind === 'hand-over';
    if (!isLeaving && !groups.every(isCarried)) throw new ElsewhereError();
    // The routers spread the share of a standby over firewalls that forward already. That is checked, but there is no move to judge.
    if (groups.length === 0 && !parts.departure.forwards) return { targets: [], groups };
    const candidates = target === null ? this.#otherFirewalls() : [target];
    if (!rulesOf(request).isChecked) return { targets: candidates, groups };

    await comparison?.compareNow();
    const targets: string[] = [];
    let refusal: RefusalError | null = null;
    for (const id of candidates) {
      // An operator who names a barred target wants to test it again.
      const failure = target === null ? this.#dependencies.switchover.failedMoveOf(id) : null;
      const difference = failure ?? (await this.differenceOf(origin, id));
      if (difference === null) targets.push(id);
      else refusal ??= new WorseTargetError(id, difference);
    }
    if (refusal !== null && !targets.some((id) => isReady(this.#node, id))) throw refusal;
    return { targets, groups };
  }

  /**
   * How the target differs from the origin, as a sentence; null if it does not.
   *
   * @param timeoutMs how long to wait for a comparison that is under way
   */
  async differenceOf(
    origin: string,
    target: string,
    timeoutMs = comparisonMs,
  ): Promise<string | null> {
    const { comparison, status } = this.#dependencies;
    if (comparison === undefined) return null;
    if (!status().members.some((it) => it.id === target && it.reachable && !it.witness))
      return null;
    const isDone = (): boolean => [origin, target].every((it) => comparison.hasCompared(it));
    await until(this.#node.dependencies.clock, isDone, { timeoutMs, lookMs: 50 });
    const agreeIn = ({ sides = [] }: Problem): boolean =>
      sides.some((it) => it.includes(origin) && it.includes(target));
    const found = comparison.problems.find(
      (it) => forwardingCodes.includes(it.code) && !agreeIn(it),
    );
    return found?.message ?? null;
  }

  /** The ready ones come first. */
  #otherFirewalls(): string[] {
    const { members, node } = this.#dependencies.status();
    return members
      .filter(({ id, reachable, witness }) => id !== node && reachable && !witness)
      .sort((a, b) => Number(b.ready) - Number(a.ready))
      .map(({ id }) => id);
  }
}

export class WorseTargetError extends RefusalError {
  readonly difference: string;

  constructor(target: string, difference: string) {
    super('transfer-failed', `nothing was moved, because sessions could fail on ${target}.`);
    this.difference = difference;
  }
}
