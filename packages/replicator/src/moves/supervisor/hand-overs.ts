import { until } from '../../base/tasks.ts';
import type { MoveBlockers } from '../move-blockers.ts';
import type { MovedGroup, MovingNode } from '../moving-node.ts';
import type { Switchover } from '../switchover.ts';
import { pendingMs } from './move-progress.ts';
import type { MoveSupervisor, OwnReturn } from './move-supervisor.ts';

export interface HandOversDependencies {
  readonly blockers: MoveBlockers;
  readonly supervisor: MoveSupervisor;
  readonly switchover: Pick<Switchover, 'runWhenReady'>;
}

/** A target that has learnt of its failure is not ready in the log by then. */
const notReadyMs = 2_000;

/**
 * On a MASTER with a failed path: has its hand-over judged by the sessions that still work.
 * Other sessions are failing meanwhile, so the move does not wait for that.
 */
export class HandOvers {
  readonly #node: MovingNode;
  readonly #dependencies: HandOversDependencies;

  constructor(node: MovingNode, dependencies: HandOversDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** This MASTER has begun to give the group away. */
  begin(name: string): void {
    const group = this.#node.parts.firewall?.groups?.find((it) => it.name === name);
    if (group && !this.#dependencies.supervisor.isBusy) void this.#follow(group);
  }

  async #follow(group: MovedGroup): Promise<void> {
    const { options, dependencies } = this.#node;
    const { state, clock } = dependencies;
    const { supervisor, switchover } = this.#dependencies;
    const isReady = (id: string): boolean => state.member(id)?.ready === true;
    const others = state.members().filter(({ id }) => id !== options.node);
    const targets = others.map(({ id }) => id).filter(isReady);
    const ownReturn: OwnReturn = {
      isAlways: false,
      run: () => {
        this.#setReclaiming(group, true);
        return switchover.runWhenReady(options.node, group.name);
      },
    };
    const groups = [group.name];
    const move = await supervisor.begin(
      { id: this.#node.newId(), kind: 'hand-over', groups, targets },
      ownReturn,
    );
    await until(clock, () => !group.state.paths.givesWay, { timeoutMs: pendingMs });
    // The path works again, or the standby has failed too.
    if (group.activity.mastering) move.cancel();
    const { target, hasReturned } = await move.outcome;
    if (hasReturned) await until(clock, () => !isReady(target), { timeoutMs: notReadyMs });
    this.#setReclaiming(group, false);
  }

  #setReclaiming(group: MovedGroup, isReclaiming: boolean): void {
    this.#dependencies.blockers.setReclaiming(group.name, isReclaiming);
    group.dispatch({ kind: 'poll' });
  }
}
