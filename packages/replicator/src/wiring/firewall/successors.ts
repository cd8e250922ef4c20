import type { NodeContext } from '../../cluster/log/node-context.ts';
import { beaconMs } from '../../cluster/role/contact.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';

/**
 * Decides which standbys can still take the traffic over. The log shows a dead one as ready until it returns.
 * One that is only cut off lowers its own rank, but not before VRRP has had the time to replace a MASTER.
 */
export class Successors {
  readonly #context: Pick<NodeContext, 'clock' | 'consensus'>;
  readonly #groups: readonly TrafficGroup[];
  readonly #unreachableSinceMs = new Map<string, number>();
  #last: readonly string[] = [];

  constructor(context: Pick<NodeContext, 'clock' | 'consensus'>, groups: readonly TrafficGroup[]) {
    this.#context = context;
    this.#groups = groups;
  }

  /** @param ready the other firewalls that the log shows as ready */
  among(ready: readonly string[]): readonly string[] {
    // No standby is ready during this node's own resync, but they would still take over, and they still get its new flows.
    const hasGap = this.#groups.some(({ gap }) => gap !== 0);
    this.#last = this.#withoutLost(hasGap ? [...new Set([...this.#last, ...ready])] : ready);
    return this.#last;
  }

  #withoutLost(ready: readonly string[]): readonly string[] {
    const { members, quorum, role } = this.#context.consensus.status();
    const nowMs = this.#context.clock.nowMs();
    const isUnreachable = (id: string): boolean =>
      members.some((it) => it.id === id && !it.reachable);
    for (const id of this.#unreachableSinceMs.keys())
      if (!isUnreachable(id)) this.#unreachableSinceMs.delete(id);
    for (const id of ready.filter(isUnreachable))
      if (!this.#unreachableSinceMs.has(id)) this.#unreachableSinceMs.set(id, nowMs);
    if (!quorum) return ready;
    // A standby stays ready while it receives the log, even if it cannot send. Only the leader can rule that out.
    const lacksLog = (id: string): boolean =>
      role === 'leader' && members.some((it) => it.id === id && !it.connected);
    const isOut = (id: string, group: TrafficGroup): boolean =>
      wasReplaced(id, group, nowMs) || (lacksLog(id) && this.#hasSteppedBack(id, group, nowMs));
    return ready.filter((id) => !this.#groups.every((group) => isOut(id, group)));
  }

  /** The other side may notice the cut a little later. */
  #hasSteppedBack(id: string, group: TrafficGroup, nowMs: number): boolean {
    const sinceMs = this.#unreachableSinceMs.get(id);
    return sinceMs !== undefined && nowMs - sinceMs >= group.takeoverMs + beaconMs;
  }
}

/** It fell silent as a MASTER with its full rank, and a firewall that could not preempt it has the VIPs now. So its adverts have ended too. */
function wasReplaced(id: string, { beacons, activity }: TrafficGroup, nowMs: number): boolean {
  const last = beacons.peers.get(id);
  if (last === undefined || nowMs - last.atMs < 2 * beaconMs) return false;
  const [own, other] = [activity.priority, last.priority];
  const mayHavePreempted = !own || !other || own.ready > other.current;
  return last.isMaster && last.isEligible && activity.mastering && !mayHavePreempted;
}
