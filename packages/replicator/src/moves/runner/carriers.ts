import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import { throughLog } from '../../cluster/calls/quorum.ts';
import type { MoveRequest } from '../machine/kinds.ts';
import type { MovePlan } from '../machine/state.ts';
import { isReady, type MovingNode, ownGroupOf } from '../moving-node.ts';
import type { Switchover } from '../switchover.ts';
import type { MoveBlockers } from './move-blockers.ts';
import { pendingMs } from './move-progress.ts';

/** How one kind of move brings the traffic to the target, and back. Only the machine of moves calls it. */
export interface Carrier {
  /** @throws {RefusalError} If the traffic has not moved. */
  go(plan: MovePlan): Promise<void>;
  /** @param isUrgent sessions have stopped on the target */
  back(plan: MovePlan, target: string, isUrgent: boolean): Promise<void>;
}

export interface CarrierDependencies {
  readonly switchover: Switchover;
  readonly blockers: MoveBlockers;
}

/** A target that has got a bar is not ready in the log by then. */
const barMs = 2_000;

/** A drill has its own, which measures the times. */
export function carrierOf(
  request: MoveRequest,
  node: MovingNode,
  { switchover, blockers }: CarrierDependencies,
): Carrier {
  const { clock } = node.dependencies;
  const back = ({ groups }: MovePlan): Promise<void> =>
    switchover.whenReady(() => throughLog(switchover.run(node.options.node, groups, 0)));
  switch (request.kind) {
    case 'transfer':
    case 'drill':
      return { go: () => throughLog(switchover.run(request.target!, request.groups!)), back };
    case 'failback':
      // The announcement of the move lets the target offer its priority, and VRRP does the rest.
      return { go: async () => undefined, back };
    case 'drain':
    case 'removal':
      return {
        go: ({ targets }) => node.drain(targets.length > 0 ? targets : undefined),
        back: (plan) => {
          node.undrain();
          return back(plan);
        },
      };
    case 'stop':
      return { go: ({ targets }) => node.leave(targets.length > 0 ? targets : undefined), back };
    case 'hand-over': {
      const group = ownGroupOf(node, request.groups![0]!)!;
      const endReclaim = (): void => {
        blockers.reclaimed.delete(group.name);
        group.dispatch({ kind: 'poll' });
      };
      return {
        go: async () => {
          await until(clock, () => !group.state.paths.givesWay, { timeoutMs: pendingMs });
          // The path works again, or the standby has failed too.
          if (group.activity.mastering)
            throw new RefusalError('transfer-failed', 'the MASTER has kept the traffic');
        },
        back: async (plan, target) => {
          blockers.reclaimed.add(group.name);
          group.dispatch({ kind: 'poll' });
          // Until the target is barred, this firewall would hand the traffic to it again.
          const timeoutMs = pendingMs + barMs;
          await back(plan).finally(() => {
            void until(clock, () => !isReady(node, target), { timeoutMs }).then(endReclaim);
          });
        },
      };
    }
  }
}
