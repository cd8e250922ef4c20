import { outageText } from '@raftwall/admin-api/client';
import type { Failover, FailoverCause } from '@raftwall/replicator';
import type { EventStore } from './event-store.ts';
import { standInId } from './merge.ts';
import type { NewEvent } from './stored-event.ts';

const plannedCauses: readonly FailoverCause[] = [
  'first-start',
  'transfer',
  'drain',
  'vrrp-priority',
];
/** The new active node has committed its record by then, unless it has failed too. */
const recordMs = 6_000;

/** Stores the failovers of the whole cluster, because the firewall that took over may be the next one to fail. */
export class FailoverEvents {
  readonly #store: EventStore;
  readonly #hasGroups: boolean;
  /** By index: when this node saw an activation. */
  readonly #seenAtMs = new Map<number, number>();

  constructor(store: EventStore, hasGroups: boolean) {
    this.#store = store;
    this.#hasGroups = hasGroups;
  }

  /** Whether `check` has work, although the history is unchanged. */
  get isWaiting(): boolean {
    return this.#seenAtMs.size > 0;
  }

  noteActivation(index: number): void {
    this.#seenAtMs.set(index, Date.now());
  }

  check(history: readonly Failover[]): void {
    for (const failover of history) {
      const { index, group, to, atMs } = failover;
      const id = `${group} ${to} ${atMs}`;
      // A snapshot from an older release has the same failover without its outage.
      if (atMs === null || this.#store.get('failover', id)?.details['index'] === index) continue;
      this.#store.add({ ...this.#eventOf(failover), id, atMs, isCopy: to !== this.#store.node });
    }
    for (const [index, atMs] of this.#seenAtMs) {
      const bare = history.find((it) => it.index === index && it.atMs === null);
      if (bare && Math.abs(Date.now() - atMs) < recordMs) continue;
      this.#seenAtMs.delete(index);
      if (bare) this.#store.add({ ...this.#eventOf(bare), id: standInId(index, bare.epoch), atMs });
    }
  }

  #eventOf(failover: Failover): NewEvent {
    const { index, epoch, group, from, to, cause, outageMs = null } = failover;
    const isPlanned = plannedCauses.includes(cause);
    const sentences = this.#sentencesOf(failover);
    if (outageMs !== null) sentences.push(`Outage: ${outageText(outageMs)}.`);
    else if (!isPlanned) sentences.push('The outage was not measured.');
    return {
      kind: 'failover',
      topic: cause,
      node: to,
      severity: isPlanned ? 'info' : 'warning',
      message: sentences.join(' '),
      details: { index, epoch, group, from, to, cause, outageMs },
    };
  }

  #sentencesOf({ group, from, to, cause, description }: Failover): string[] {
    const traffic = this.#hasGroups ? `the traffic of group ${group}` : 'the traffic';
    if (cause === 'first-start') return [`${to} is the first to carry ${traffic}.`];
    // The restore is an event of its own.
    if (cause === 'reboot')
      return [`${to} took ${traffic} after a boot. No running firewall had the flows.`];
    return [`${to} took ${traffic}${from === null ? '' : ` from ${from}`}.`, description];
  }
}
