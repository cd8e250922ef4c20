import type { Connection } from './connection.ts';
import type { Entry } from './conntrack-model.ts';
import type { Exemptions } from './exemptions.ts';
import { scriptMs, type VrrpInstance } from './keepalived-model.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';

/** VRRP takes up to four adverts to preempt. A fault that begins in that time cannot stop the move. */
const preemptionMs = 1_200;
/** Several standbys may be MASTER for so long, until the best one's advert arrives. */
const electionMs = 50;
/** A MASTER that is not ready raises its rank after this time. */
const riseMs = 1_700;

/** The invariant that the VIPs never move to a firewall that has less, unless the MASTER cannot do its job. */
export class VipMoves {
  readonly #site: Site;
  /** Since when this firewall's kernel has had the connection. */
  readonly #sinceMs: (id: string, connection: Connection) => number;
  readonly #readyAtMs = new Map<VrrpInstance, number>();
  readonly #faultAtMs = new Map<Machine, number>();

  constructor(site: Site, sinceMs: (id: string, connection: Connection) => number) {
    this.#site = site;
    this.#sinceMs = sinceMs;
  }

  onReady(instance: VrrpInstance): void {
    this.#readyAtMs.set(instance, this.#site.world.nowMs);
  }

  onFault(machine: Machine): void {
    this.#faultAtMs.set(machine, this.#site.world.nowMs);
  }

  /** `target` has just added the VIP. */
  onVip(target: Machine, group: number, isSingleFault: boolean): void {
    const { world, clients } = this.#site;
    const own = target.instances[group]!;
    const master = this.#site.owners(group).find((it) => own.preempts(it.instances[group]!));
    if (master === undefined || !canCarry(master, group)) return;
    world.coverage.add('preemption');
    const windowMs = preemptionMs + (this.#hasFailedSinceReady(target, own) ? scriptMs : 0);
    for (const [connection, forwarder] of clients.forwarders) {
      if (forwarder !== master || connection.endpoint.group !== group) continue;
      if (world.nowMs - this.#sinceMs(master.id, connection) < windowMs) continue;
      const entry = connection.entryIn(master.conntrack);
      if (!entry || connection.entryIn(target.conntrack)) continue;
      // A link has flapped before keepalived noticed the dead daemon, which can neither restore the flows nor lower the rank.
      const hasFlapped = this.#site.plan.masquerades && !target.daemon?.consensus && !isSingleFault;
      const unless = {
        ...this.#exemptions(master, group, isSingleFault),
        'moved: both lack flows': !isSingleFault && this.#hasOthers(target, master, connection),
        ...(world.coverage.has('overlapping faults') && { 'moved: two faults': true }),
        'moved: masquerade': hasFlapped || this.#restores(target, entry),
      };
      const text = `rank: ${target.id} takes the VIP from ${master.id} without ${connection}`;
      world.clock.setTimer(electionMs, () => own.hasVip && world.violate(text, unless));
    }
  }

  /** A firewall that has just become ready gets its full rank at the next run of the liveness script, even if it has failed by then. */
  #hasFailedSinceReady(target: Machine, instance: VrrpInstance): boolean {
    const readyAtMs = this.#readyAtMs.get(instance);
    const faultAtMs = this.#faultAtMs.get(target);
    if (readyAtMs === undefined || faultAtMs === undefined) return false;
    return readyAtMs <= faultAtMs && faultAtMs < readyAtMs + scriptMs;
  }

  #exemptions({ instances, daemon }: Machine, group: number, isSingleFault: boolean): Exemptions {
    const lacksRank = !isSingleFault && instances[group]!.trackValue === 0;
    if (!daemon?.consensus) return { 'moved: two faults': lacksRank };
    const { role, state } = daemon.member.groups[group]!;
    return {
      'moved: two faults': lacksRank && this.#site.world.nowMs - state.masterSinceMs < riseMs,
      'moved: split brain': role.name === 'fenced' && this.#site.owners(group).length > 2,
    };
  }

  /** Whether the target has a connection that the MASTER lacks. Then a second firewall had the VIP too. */
  #hasOthers(target: Machine, master: Machine, { endpoint }: Connection): boolean {
    return [...this.#site.clients.open]
      .filter((it) => it.endpoint.group === endpoint.group)
      .some((it) => it.entryIn(target.conntrack) && !it.entryIn(master.conntrack));
  }

  /** A former MASTER's kernel has destroyed its masqueraded flows. Its daemon restores them at the first sign of MASTER. */
  #restores({ daemon }: Machine, { flow }: Entry): boolean {
    return this.#site.plan.masquerades && daemon !== null && daemon.table.find(flow) >= 0;
  }
}

function canCarry({ conntrack, instances, daemon }: Machine, group: number): boolean {
  if (!conntrack.hasRuleset || instances[group]!.checkWeight < 0) return false;
  // The rules are back too late to stop the move.
  const reason = daemon?.consensus ? daemon.member.groups[group]!.notReadyReason : null;
  return !reason?.includes('the kernel tracks no');
}
