import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import { throughLog } from '../../cluster/calls/quorum.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { Comparison } from '../../health/comparison.ts';
import { plainText } from '../../health/report.ts';
import type { DrillTraffic } from '../../views/admin-port.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { MoveBlockers } from '../move-blockers.ts';
import type { MovingNode } from '../moving-node.ts';
import type { Switchover } from '../switchover.ts';
import { busyError, endMs } from './move-supervisor.ts';
import {
  awaitFailback,
  beginMove,
  endMove,
  type MoveOutcome,
  type MovePlan,
  moveFailure,
} from './supervisor-topic.ts';
import { differenceOf } from './worse-target.ts';

/** The parts of the daemon that are needed to check and judge a move. */
interface SupervisorSources {
  readonly blockers: MoveBlockers;
  readonly comparison: Comparison;
}

export interface PlannedMovesDependencies {
  readonly switchover: Switchover;
  readonly status: () => NodeStatus;
  /** Without them, moves are neither checked nor judged. */
  readonly sources: SupervisorSources | undefined;
}

/** A move that is being judged by its origin, the firewall that gives the traffic away. */
interface Begun {
  readonly origin: string;
  readonly plan: MovePlan;
}

interface TransferOptions {
  readonly isForced: boolean;
  readonly catchUpMsMax: number;
}

/** A move could not begin, because its origin is busy with a failback. */
class FailbackError extends Error {
  readonly origin: string;

  constructor(origin: string) {
    super(`${origin} is busy with a failback`);
    this.origin = origin;
  }
}

/** The origin and the target each read their whole conntrack table before a move. */
export const beginMs = 70_000;
/** How long to wait for the comparison, which reports a new difference of the rules after 6 s. */
const comparisonMs = 7_000;
/** A firewall that is in sync becomes ready within this time. */
const readyMs = 5_000;

/** `transfer` and `drain`: each checks its target first, and has the firewall that carries the traffic judge the move. */
export class PlannedMoves {
  readonly #node: MovingNode;
  readonly #dependencies: PlannedMovesDependencies;
  #undrains = 0;

  constructor(node: MovingNode, dependencies: PlannedMovesDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    node.parts.calls.serve(moveFailure, (message) => {
      const blockers = dependencies.sources?.blockers;
      const before = blockers?.failure;
      if (message === null) blockers?.clearFailure();
      else blockers?.noteFailure(plainText(message));
      return blockers?.failure !== before;
    });
  }

  /**
   * @returns the result of each firewall that has given traffic away
   * @throws {RefusalError} If the target is worse or not ready, or if the traffic has returned.
   */
  transfer(
    target: string,
    group: string | null,
    options: TransferOptions,
  ): Promise<DrillTraffic[]> {
    return this.#afterFailbacks(() => this.#transfer(target, group, options));
  }

  /** @throws {RefusalError} If every other firewall is worse or not ready, or if the traffic has returned. */
  drain(isForced: boolean): Promise<void> {
    const undrains = this.#undrains;
    const leave = async (targets?: readonly string[]): Promise<void> => {
      if (undrains !== this.#undrains)
        throw new RefusalError('transfer-failed', 'the drain was taken back before it began');
      await this.#node.drain(targets);
    };
    return this.#afterFailbacks(() => this.#drain(isForced, leave));
  }

  undrain(): void {
    this.#undrains += 1;
    this.#node.undrain();
  }

  /** @throws {RefusalError} If the target differs from a firewall that carries one of the groups. */
  async requireNoWorse(target: string, groups: readonly string[]): Promise<void> {
    await this.#dependencies.sources?.comparison.compareNow();
    for (const origin of this.#origins(groups, target).keys()) {
      const difference = await this.differenceOf(origin, target, comparisonMs);
      if (difference !== null) throw worseError(target, difference);
    }
  }

  /** @param timeoutMs how long to wait for a comparison that is under way */
  async differenceOf(origin: string, target: string, timeoutMs: number): Promise<string | null> {
    const { sources, status } = this.#dependencies;
    const isCompared = status().members.some(
      (it) => it.id === target && it.reachable && !it.witness,
    );
    if (sources === undefined || !isCompared) return null;
    const { clock } = this.#node.dependencies;
    const isDone = (): boolean =>
      [origin, target].every((it) => sources.comparison.hasCompared(it));
    await until(clock, isDone, { timeoutMs, lookMs: 50 });
    return differenceOf(sources.comparison.problems, origin, target);
  }

  /** Clears the target's failed move, because an operator sends the traffic there, and waits until the target is ready. */
  async clearFailure(target: string): Promise<void> {
    const { sources, status } = this.#dependencies;
    if (sources === undefined) return;
    if ((await this.#node.parts.calls.ask(target, moveFailure, null)) !== true) return;
    const isReady = (): boolean => status().members.some(({ id, ready }) => id === target && ready);
    await until(this.#node.dependencies.clock, isReady, { timeoutMs: readyMs, lookMs: 100 });
  }

  /**
   * A failback begins by itself, so an operator cannot avoid it. The command waits for it, and starts again from wherever the traffic is then.
   * Each traffic group may have a failback of its own.
   */
  async #afterFailbacks<T>(command: () => Promise<T>): Promise<T> {
    for (let failbacks = 0; failbacks <= this.#groupNames.length; failbacks += 1) {
      try {
        return await command();
      } catch (error) {
        if (!(error instanceof FailbackError)) throw error;
        const isAwaited = (): boolean => isReachable(this.#node, error.origin);
        await this.#node.parts.calls.ask(error.origin, awaitFailback, null, {
          timeoutMs: endMs,
          isAwaited,
        });
      }
    }
    throw busyError();
  }

  async #transfer(
    target: string,
    group: string | null,
    { isForced, catchUpMsMax }: TransferOptions,
  ): Promise<DrillTraffic[]> {
    const { switchover, status, sources } = this.#dependencies;
    const names = this.#groupNames.filter((it) => (group ?? it) === it);
    const move = (before?: () => Promise<void>): Promise<void> =>
      throughLog(switchover.run(target, group, catchUpMsMax, before));
    switchover.requireLasting(target, group, status());
    if (sources === undefined) return await move().then(() => []);
    if (!isForced) await this.requireNoWorse(target, names);
    await this.clearFailure(target);
    const begun: Begun[] = [];
    const begin = async (): Promise<void> => {
      const plan = { kind: 'transfer', targets: [target], isForced } as const;
      for (const [origin, groups] of this.#origins(names, target))
        begun.push(...(await this.#begin(origin, { ...plan, groups })));
      // The rules may have changed meanwhile.
      if (!isForced) await this.requireNoWorse(target, names);
    };
    const outcomes = await this.#judged(begun, () => move(begin));
    if (outcomes.some((it) => it.hasReturned))
      await throughLog(switchover.runWhenReady(target, group));
    return outcomes.flatMap((it) => it.traffic ?? []);
  }

  /** @param leave drains this firewall, unless an undrain has come since the command */
  async #drain(
    isForced: boolean,
    leave: (targets?: readonly string[]) => Promise<void>,
  ): Promise<void> {
    const { node } = this.#node.options;
    const { sources, status } = this.#dependencies;
    const groups = this.#groupNames.filter((it) => this.#activeOf(it) === node);
    const carries = groups.length > 0 || this.#node.parts.departure.forwards;
    if (sources === undefined || !carries) return await leave();
    const others = status().members.filter((it) => it.id !== node && it.reachable && !it.witness);
    if (isForced && !others.some(({ ready }) => ready))
      for (const { id } of others) await this.clearFailure(id);
    const choose = async (ids: readonly string[]): Promise<readonly string[]> =>
      isForced ? ids : await this.#successors(ids);
    const candidates = await choose(others.map(({ id }) => id));
    // The routers spread the share of a standby over firewalls that forward already.
    if (groups.length === 0) return await leave();
    const begun = await this.#begin(node, { kind: 'drain', groups, targets: candidates, isForced });
    const move = async (): Promise<void> => await leave(await choose(candidates));
    const outcomes = await this.#judged(begun, move);
    if (outcomes.some((it) => it.hasReturned)) await move();
  }

  get #groupNames(): string[] {
    return this.#node.options.groups.map(({ name }) => name);
  }

  #activeOf(group: string): string | null {
    return activeOf(this.#node.dependencies.state.group(group));
  }

  /** By firewall: the groups that it would hand to the target. */
  #origins(groups: readonly string[], target: string): Map<string, string[]> {
    const origins = new Map<string, string[]>();
    for (const group of groups) {
      const origin = this.#activeOf(group) ?? target;
      if (origin !== target) origins.set(origin, [...(origins.get(origin) ?? []), group]);
    }
    return origins;
  }

  /** The firewalls that may take this one's traffic: those without a failed move or a difference. The ready ones come first. */
  async #successors(others: readonly string[]): Promise<string[]> {
    const { node } = this.#node.options;
    const { state } = this.#node.dependencies;
    const isReady = (id: string): boolean => state.member(id)?.ready === true;
    const successors: string[] = [];
    let refusal: RefusalError | null = null;
    await this.#dependencies.sources?.comparison.compareNow();
    for (const id of others) {
      const failure = this.#dependencies.switchover.failedMoveOf(id);
      const difference = failure ?? (await this.differenceOf(node, id, comparisonMs));
      if (difference === null) successors.push(id);
      else refusal ??= worseError(id, difference);
    }
    if (refusal !== null && !successors.some(isReady)) throw refusal;
    return successors.sort((a, b) => Number(isReady(b)) - Number(isReady(a)));
  }

  /** @returns nothing if the origin cannot judge the move */
  async #begin(origin: string, move: Omit<MovePlan, 'id'>): Promise<Begun[]> {
    if (move.targets.length === 0) return [];
    const plan: MovePlan = { id: this.#node.newId(), ...move };
    const options = { timeoutMs: beginMs, isAwaited: () => isReachable(this.#node, origin) };
    const answer = await this.#node.parts.calls.ask(origin, beginMove, plan, options);
    if (answer === 'failback' && !plan.isForced) throw new FailbackError(origin);
    if (answer === 'busy' && !plan.isForced) throw busyError();
    return answer === 'begun' ? [{ origin, plan }] : [];
  }

  /**
   * @returns the outcomes. If traffic has returned in one of them, it failed on the origin too, so the move does not count as failed.
   * @throws {RefusalError} If the move has failed.
   */
  async #judged(begun: readonly Begun[], move: () => Promise<void>): Promise<MoveOutcome[]> {
    let moveError: unknown = null;
    await move().catch((error) => {
      moveError = error;
    });
    // Nothing that the command does depends on the result of a forced move.
    const awaited = begun.filter(({ plan }) => !plan.isForced || moveError !== null);
    const outcomes = await Promise.all(
      awaited.map(async ({ origin, plan }) => {
        const request = { id: plan.id, isCancelled: moveError !== null };
        const options = { timeoutMs: endMs, isAwaited: () => isReachable(this.#node, origin) };
        const outcome = await this.#node.parts.calls.ask(origin, endMove, request, options);
        if (outcome?.traffic?.result === 'failed') throw failedError(origin, outcome);
        return outcome;
      }),
    );
    if (moveError !== null) throw moveError;
    return outcomes.filter((it) => it !== null);
  }
}

export function isReachable({ parts }: MovingNode, member: string): boolean {
  return parts.consensus.status().members.some(({ id, reachable }) => id === member && reachable);
}

function worseError(target: string, difference: string): RefusalError {
  return new RefusalError(
    'transfer-failed',
    `nothing was moved, because sessions could fail on ${target}. ${difference} Fix that, or use --force to move the traffic anyway`,
  );
}

function failedError(origin: string, outcome: MoveOutcome): RefusalError {
  const { target, traffic, hasReturned, returnError } = outcome;
  const whyNot =
    returnError === undefined ? '' : ` It did not return to ${origin}: ${returnError}.`;
  const start = hasReturned
    ? `the traffic has returned to ${origin}, because it failed on ${target}`
    : `the traffic failed on ${target}`;
  return new RefusalError(
    'transfer-failed',
    `${start}. ${traffic?.message}${whyNot} Fix that, or use --force to move the traffic anyway`,
  );
}
