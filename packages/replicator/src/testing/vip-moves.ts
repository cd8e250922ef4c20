import type { Connection } from './connection.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';

/** VRRP takes up to four adverts to preempt. A fault that begins in that time cannot stop the move. */
const preemptionMs = 1_200;

/** The invariant that the VIPs never move to a firewall that has less, unless the MASTER cannot do its job. */
export class VipMoves {
  readonly #site: Site;
  /** Since when this firewall's kernel has had the connection. */
  readonly #sinceMs: (id: string, connection: Connection) => number;

  constructor(site: Site, sinceMs: (id: string, connection: Connection) => number) {
    this.#site = site;
    this.#sinceMs = sinceMs;
  }

  /** `target` has just added the VIP. */
  onVip(target: Machine, group: number): void {
    const { world, clients } = this.#site;
    const own = target.instances[group]!;
    const master = this.#site.owners(group).find((it) => own.preempts(it.instances[group]!));
    if (!master?.conntrack.hasRuleset || master.instances[group]!.checkWeight < 0) return;
    // In a split brain the older MASTER is fenced, and hands its flows over afterwards.
    if (
      master.daemon?.member.groups[group]?.role.name === 'fenced' &&
      this.#site.owners(group).length > 2
    )
      return;
    world.coverage.add('preemption');
    for (const [connection, forwarder] of clients.forwarders) {
      if (forwarder !== master || connection.endpoint.group !== group) continue;
      if (world.nowMs - this.#sinceMs(master.id, connection) < preemptionMs) continue;
      if (connection.entryIn(target.conntrack) || !connection.entryIn(master.conntrack)) continue;
      world.fail(`rank: ${target.id} takes the VIP from ${master.id} without ${connection}`);
    }
  }
}
