import type { Connection } from '../connection.ts';
import type { Machine } from '../machine.ts';
import type { Host } from '../sim-host.ts';
import type { Site } from '../site.ts';
import { vipOf } from '../site-plan.ts';

/** A firewall's time with one VIP and one data directory. */
interface Term {
  readonly disk: Host['disk'];
  readonly sinceMs: number;
  /** When its daemon was seen to be ready for the second time. */
  settledAtMs: number;
}

/** Of a connection that returns. */
interface History {
  /** When the log first had it as established TCP. */
  readonly loggedAtMs: number;
  readonly isSingleFault: boolean;
  /** When the firewall through which it opened last got a snapshot. */
  readonly snapshotAtMs: number;
}

const pollMs = 100;

/** The promise that a connection which has ended on the MASTER never returns while that firewall stays MASTER. */
export class StaysEnded {
  readonly #site: Site;
  /** By firewall and group. */
  readonly #terms = new Map<string, Term>();
  /** By group: when two firewalls last had its VIP. */
  readonly #splitAtMs: number[] = [];

  constructor(site: Site) {
    this.#site = site;
    site.world.clock.setTimer(pollMs, () => this.#poll());
  }

  /** The daemon has created an open entry of the connection. @returns whether the promise applies to it */
  onCreated(
    host: Host,
    connection: Connection,
    { loggedAtMs, isSingleFault, snapshotAtMs }: History,
  ): boolean {
    const { clients, world } = this.#site;
    const { group } = connection.endpoint;
    const deleted = clients.deleted.get(connection);
    const end = deleted ?? clients.closed.get(connection);
    const term = this.#termOf(host, group);
    if (end?.conntrack !== host.conntrack || !term || term.settledAtMs > end.atMs) return false;
    this.#noteSplit(group);
    const isInherited =
      connection.origin !== host.conntrack || connection.openedAtMs < term.settledAtMs;
    const isUnlogged = connection.endpoint.isTcp && loggedAtMs > end.atMs;
    const how = deleted ? 'was deleted' : 'closed';
    world.violate(`stays ended: ${host.id} creates ${connection}, which ${how} there`, {
      'returned: split brain': (this.#splitAtMs[group] ?? 0) >= connection.openedAtMs,
      'returned: snapshot': isInherited && !deleted?.listener && snapshotAtMs > end.atMs,
      'returned: unseen delete': !connection.endpoint.isTcp && !end.listener && !isSingleFault,
      'returned: unlogged': isUnlogged && isInherited && !deleted?.listener,
    });
    return true;
  }

  #noteSplit(group: number): void {
    const { firewalls, world } = this.#site;
    const masters = firewalls.filter(({ vipTimes }) => vipTimes.has(vipOf(group)));
    if (masters.length > 1) this.#splitAtMs[group] = world.nowMs;
  }

  #termOf({ id, vipTimes, disk }: Host, group: number): Term | undefined {
    const term = this.#terms.get(`${id} ${group}`);
    return term?.disk === disk && term.sinceMs === vipTimes.get(vipOf(group)) ? term : undefined;
  }

  #poll(): void {
    const { world, segments, firewalls } = this.#site;
    world.clock.setTimer(pollMs, () => this.#poll());
    for (const group of segments.keys()) {
      const masters = firewalls.filter(({ vipTimes }) => vipTimes.has(vipOf(group)));
      this.#noteSplit(group);
      for (const master of masters) this.#observe(master, group);
    }
  }

  /** A firewall that gets the VIP without the flows cannot know which of them it has had. */
  #observe(master: Machine, group: number): void {
    const { id, daemon, world, vipTimes } = master;
    if (!daemon?.process.isRunning || !daemon.member.groups[group]!.isReady) return;
    const term = this.#termOf(master, group);
    if (term !== undefined) term.settledAtMs = Math.min(term.settledAtMs, world.nowMs);
    else
      this.#terms.set(`${id} ${group}`, {
        disk: master.disk,
        sinceMs: vipTimes.get(vipOf(group))!,
        settledAtMs: Infinity,
      });
  }
}
