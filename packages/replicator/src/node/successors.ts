import type { NodeContext } from '../log/node-context.ts';
import { beaconMs } from '../role/contact.ts';
import type { TrafficGroup } from './group.ts';

/**
 * Decides which standbys can still take the traffic over. The log shows a dead one as ready until it returns.
 * One that is only cut off lowers its own rank, but not before VRRP has had the time to replace a MASTER.
 */
export class Successors {
  readonly #context: Pick<NodeContext, 'clock' | 'consensus'>;
  readonly #groups: readonly TrafficGroup[];
  readonly #unreachableSinceMs = new Map<string, number>();

  constructor(context: Pick<NodeContext, 'clock' | 'consensus'>, groups: readonly TrafficGroup[]) {
    this.#context = context;
    this.#groups = groups;
  }

  /** @param ready the other firewalls that the log shows as ready */
  among(ready: readonly string[]): readonly string[] {
    const { members, quorum, role } = this.#context.consensus.status();
    const nowMs = this.#context.clock.nowMs();
    const isUnreachable = (id: string): boolean =>
      members.some((it) => it.id === id && !it.reachable);
    for (const id of this.#unreachableSinceMs.keys())
      if (!isUnreachable(id)) this.#unreachableSinceMs.delete(id);
    for (const id of ready.filter(isUnreachable))
      if (!this.#unreachableSinceMs.has(id)) this.#unreachableSinceMs.set(id, nowMs);
    // Only the leader knows that the log does not reach a member either.
    if (!quorum || role !== 'leader') return ready;
    return ready.filter((id) => !this.#hasSteppedBack(id, nowMs));
  }

  #hasSteppedBack(id: string, nowMs: number): boolean {
    const sinceMs = this.#unreachableSinceMs.get(id);
    if (sinceMs === undefined) return false;
    // The other side may notice the cut a little later.
    return this.#groups.every(({ takeoverMs }) => nowMs - sinceMs >= takeoverMs + beaconMs);
  }
}
