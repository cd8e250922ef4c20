import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import type { DrillTraffic } from '../../views/admin-port.ts';
import type { MovingNode } from '../moving-node.ts';
import type { Switchover } from '../switchover.ts';
import { MoveProgress } from './move-progress.ts';
import type { TrafficWatch, WatchedMove } from './session-watch.ts';
import {
  awaitFailback,
  beginMove,
  endMove,
  expectMove,
  type MoveOutcome,
  type MovePlan,
  moveFailure,
} from './supervisor-topic.ts';

export interface MoveSupervisorDependencies {
  readonly switchover: Pick<Switchover, 'runWhenReady'>;
  /** Absent where no kernel counts packets. */
  readonly watchTraffic?: ((move: WatchedMove) => Promise<TrafficWatch>) | undefined;
}

/** A drill and a hand-over bring the traffic back in their own way. A drill mostly does so also if it works. */
export interface OwnReturn {
  readonly isAlways: boolean;
  /** Called when the stay on the target is over. @param mustReturn sessions suffer there */
  onJudged?(mustReturn: boolean): Promise<void>;
  run(): Promise<void>;
}

export interface SupervisedMove {
  /** Never rejects. */
  readonly outcome: Promise<MoveOutcome>;
  /** The move has failed, or has not begun. */
  cancel(): void;
}

/** The longest judgement waits for two calls of a hook, and then for the move back. */
export const endMs = 200_000;

/** On the firewall that carries the traffic: judges each planned move by real traffic, and undoes a bad one (ADR 6). */
export class MoveSupervisor {
  readonly #node: MovingNode;
  readonly #dependencies: MoveSupervisorDependencies;
  /** The move that is being sampled or judged. */
  #current: MovePlan | null = null;
  #last: (SupervisedMove & { readonly id: string }) | null = null;

  constructor(node: MovingNode, dependencies: MoveSupervisorDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    node.parts.calls.serve(beginMove, async (plan) => {
      if (this.#current !== null) return this.#current.kind === 'failback' ? 'failback' : 'busy';
      await this.begin(plan);
      return 'begun';
    });
    node.parts.calls.serve(awaitFailback, async () => {
      const move = this.#current;
      const hasEnded = (): boolean => move?.kind !== 'failback' || this.#current !== move;
      await until(node.dependencies.clock, hasEnded, { timeoutMs: endMs });
      return true as const;
    });
    node.parts.calls.serve(endMove, ({ id, isCancelled }) => {
      if (this.#last?.id !== id) return undefined;
      if (isCancelled) this.#last.cancel();
      return this.#last.outcome;
    });
  }

  get isBusy(): boolean {
    return this.#current !== null;
  }

  /**
   * Resolves when the traffic before the move is known, and the move may begin.
   *
   * @throws {RefusalError} If another move is being judged.
   */
  async begin(plan: MovePlan, ownReturn?: OwnReturn): Promise<SupervisedMove> {
    if (this.isBusy) throw busyError();
    this.#current = plan;
    const progress = new MoveProgress(this.#node, plan);
    const isUnderWay = plan.kind === 'hand-over';
    if (isUnderWay) progress.start();
    const watch = await this.#dependencies.watchTraffic?.(progress);
    if (!isUnderWay) {
      this.#announce(plan, plan.targets, true);
      progress.start();
    }
    const finish = async (): Promise<MoveOutcome> => {
      try {
        return await this.#follow(progress, watch, ownReturn);
      } finally {
        await watch?.close();
        this.#current = null;
      }
    };
    const outcome = finish();
    this.#last = { id: plan.id, outcome, cancel: () => progress.cancel() };
    return this.#last;
  }

  async #follow(
    progress: MoveProgress,
    watch: TrafficWatch | undefined,
    ownReturn: OwnReturn | undefined,
  ): Promise<MoveOutcome> {
    const mustReturn = (await watch?.follow(() => progress.state)) ?? false;
    await progress.untilDecided();
    await ownReturn?.onJudged?.(mustReturn);
    const { plan, target, hasMoved } = progress;
    const unused = plan.targets.filter((it) => it !== target || !hasMoved);
    this.#announce(plan, unused, false);
    if (!hasMoved) return { target, hasReturned: false };
    const returns = mustReturn || ownReturn?.isAlways === true;
    if (returns) this.#announce(plan, [this.#node.options.node], true);
    const moveBack = (): Promise<void> => ownReturn?.run() ?? this.#moveBack(plan);
    const returnError = returns ? await errorOf(moveBack()) : undefined;
    const hasReturned = returns && returnError === undefined;
    const traffic = await watch?.conclude(hasReturned);
    if (traffic !== undefined) await this.#record(progress, traffic, hasReturned && mustReturn);
    return {
      target,
      hasReturned,
      ...(traffic && { traffic }),
      ...(returnError && { returnError }),
    };
  }

  #announce({ groups }: MovePlan, members: readonly string[], isExpected: boolean): void {
    for (const member of members)
      void this.#node.parts.calls.ask(member, expectMove, { groups, isExpected });
  }

  async #moveBack({ kind, groups }: MovePlan): Promise<void> {
    if (kind === 'drain') this.#node.undrain();
    for (const group of groups)
      await this.#dependencies.switchover.runWhenReady(this.#node.options.node, group);
  }

  async #record(
    { plan, target }: MoveProgress,
    { result, message }: DrillTraffic,
    isUndone: boolean,
  ): Promise<void> {
    const { events, parts, options } = this.#node;
    // The target records its own result of a hand-over, which also covers the path that has failed here.
    if (plan.kind === 'hand-over' && result !== 'failed' && !isUndone) return;
    const move = { move: plan.kind, isForced: plan.isForced, origin: options.node, target };
    events.noteAction({ kind: 'move', atMs: Date.now(), ...move, result, message, isUndone });
    if (result === 'failed') await parts.calls.ask(target, moveFailure, message);
  }
}

export function busyError(): RefusalError {
  return new RefusalError('busy', 'another move is under way; try again in a few seconds');
}

function errorOf(work: Promise<void>): Promise<string | undefined> {
  return work.then(
    () => undefined,
    (error: Error) => error.message,
  );
}
