import { TcpState } from '@raftwall/netlink/constants';
import type { Connection } from './connection.ts';
import type { Entry } from './conntrack-model.ts';
import type { Exemptions } from './exemptions.ts';
import { outsidePromise } from './promise.ts';
import type { Site } from './site.ts';

/** A fault may cost the connections that opened less than this before it. */
export const lossWindowMs = 30;
/** TCP sends a keepalive after two hours. */
const idleMsMax = 7_200_000;

/** The invariant that connections survive faults. */
export class Survival {
  /** Since the cluster was last healthy. Its startup counts as one. */
  faults = 1;
  readonly #site: Site;
  /** The connections that were replicated before the current fault. */
  readonly #replicated = new Set<Connection>();
  readonly #logged = new Set<Connection>();
  /** By group. */
  readonly #vipMovedAtMs: number[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  onVip(group: number): void {
    this.#vipMovedAtMs[group] = this.#site.world.nowMs;
  }

  onLogCreate(connection: Connection): void {
    this.#logged.add(connection);
  }

  /** A fault begins. */
  protect(): void {
    const { clients, world, plan } = this.#site;
    for (const connection of clients.open) {
      const { group } = connection.endpoint;
      const movedAtMs = this.#vipMovedAtMs[group]!;
      // The kernel destroys a masqueraded flow with the VIP, so nothing is left to hand over.
      const isDestroyed = plan.masquerades && connection.openedAtMs <= movedAtMs;
      const untilMs = isDestroyed || this.#isTakingOver(group) ? movedAtMs : world.nowMs;
      if (untilMs - connection.dueAtMs >= lossWindowMs + (plan.eventStallMs ?? 0))
        this.#replicated.add(connection);
    }
  }

  /** In mode `sync`, its first reply has passed as protected. It counts as replicated, however young it is. */
  protectHeld(connection: Connection): void {
    this.#replicated.add(connection);
  }

  /** A preferred node may preempt at any time. Its first connections reach the log only with the resync after its activation. */
  #isTakingOver(group: number): boolean {
    return this.#site.owners(group).some(({ daemon }) => {
      const role = daemon?.member.groups[group]?.role;
      return role?.name !== 'active' || role.gap !== 0;
    });
  }

  /** The cluster has recovered: a connection that does not work now is lost. */
  check(): void {
    const { clients, world } = this.#site;
    for (const connection of clients.open) {
      const owner = this.#site.owners(connection.endpoint.group)[0]!;
      const entry = connection.entryIn(owner.conntrack);
      if (entry !== undefined && !this.#expiresWhenIdle(connection, entry)) continue;
      world.violate(`survival: ${connection} is lost`, this.exemptionsOf(connection));
      clients.abandon(connection);
    }
    this.#replicated.clear();
    this.faults = 0;
  }

  /** Why the promise does not cover the connection, if so. */
  exemptionsOf(connection: Connection): Exemptions {
    const { clients, firewalls, plan } = this.#site;
    const { id, key, origin, endpoint } = connection;
    const wasReplicated = this.#replicated.has(connection);
    return outsidePromise({
      faults: this.faults,
      wasReplicated,
      hasReusedTuple: clients.all.some((it) => it.id < id && it.key === key),
      hasSharedPort: this.#hasClashed(connection),
      isKernelGone: firewalls.every(({ conntrack }) => conntrack !== origin),
      wasReported: firewalls.some(({ reported }) => reported.has(id)),
      isDaemonLate: connection.openedAtMs < (origin?.lateStartMs ?? -1),
      hasTimedOut: clients.hasTimedOut(connection),
      limits: {
        'lost: mode none': endpoint.waitMs === Number.POSITIVE_INFINITY,
        'lost: mode delayed': !wasReplicated && Boolean(endpoint.waitMs),
        'lost: masquerade': !wasReplicated && plan.masquerades && !this.#logged.has(connection),
      },
    });
  }

  /** The entry is in SYN_RECV if the handshake's last event was lost. */
  #expiresWhenIdle({ endpoint }: Connection, { flow, expiresAtMs }: Entry): boolean {
    const isHalfOpen = endpoint.isTcp && flow.tcpState === TcpState.synReceived;
    if (isHalfOpen) this.#site.world.coverage.add('established connection is half open');
    return isHalfOpen && expiresAtMs - this.#site.world.nowMs < idleMsMax;
  }

  /** Whether another client has had its NAT port. */
  #hasClashed(connection: Connection): boolean {
    const { clients } = this.#site;
    const clashes = (other: Connection): boolean =>
      other.key !== connection.key && other.replyKey === connection.replyKey;
    return clients.floodKeys.has(connection.replyKey) || clients.all.some(clashes);
  }
}
