import { TcpState } from '@raftwall/netlink/constants';
import type { Connection } from './connection.ts';
import type { Entry } from './conntrack-model.ts';
import type { Exemption, Exemptions } from './exemptions.ts';
import type { Host } from './sim-host.ts';
import type { Site } from './site.ts';
import { groupNameOf } from './site-plan.ts';

/** A fault may cost the connections that opened less than this before it. */
const lossWindowMs = 30;
/** Younger ones may not be committed. A MASTER that loses quorum and VIP then restores the row of the tuple's earlier use. */
const uncommittedMs = 250;
/** TCP sends a keepalive after two hours. */
const idleMsMax = 7_200_000;

/** The invariant that connections survive faults. */
export class Survival {
  readonly #site: Site;
  /** The connections that must survive the current fault: those from before it, and those that opened during it. */
  readonly #oldConnections = new Set<Connection>();
  readonly #newConnections = new Set<Connection>();
  /** Those that two faults have put beyond reach. */
  readonly #released = new Map<Connection, Exemption>();
  readonly #logged = new Set<Connection>();
  /** The kernels that had a connection when its held reply passed without a commit. */
  readonly #kernels = new Map<Connection, readonly object[]>();
  /** By group. */
  readonly #vipMovedAtMs: number[] = [];
  /** By group: the node of the newest activation. */
  readonly #active = new Map<string, { readonly node: string; hasLostVip: boolean }>();

  constructor(site: Site) {
    this.#site = site;
  }

  onVip(host: Host, group: number): void {
    this.#vipMovedAtMs[group] = this.#site.world.nowMs;
    const active = this.#active.get(groupNameOf(group));
    if (active?.node === host.id && !host.instances[group]!.hasVip) active.hasLostVip = true;
  }

  onLogCreate(connection: Connection): void {
    this.#logged.add(connection);
  }

  onActivation(group: string, node: string): void {
    this.#active.set(group, { node, hasLostVip: false });
  }

  /** A new daemon cannot know that the VIP has left and returned, and that the kernel destroyed the masqueraded flows. It takes two faults. */
  onStartAfterFaults({ id, instances }: Host): void {
    const hasReturned = instances.some(({ hasVip }, group) => {
      const active = this.#active.get(groupNameOf(group));
      return hasVip && active?.node === id && active.hasLostVip;
    });
    if (hasReturned && this.#site.plan.masquerades) this.#release('lost: masquerade');
  }

  /** An activation empties the table if no kernel that had its flows answers. It takes two faults. */
  onEmptied(): void {
    this.#release('lost: table emptied');
  }

  #release(name: Exemption): void {
    for (const connections of [this.#oldConnections, this.#newConnections]) {
      for (const connection of connections) this.#released.set(connection, name);
      connections.clear();
    }
  }

  /** A fault begins. @param keepsQuorum whether that is certain */
  protect(keepsQuorum = false): void {
    const { clients, world, plan } = this.#site;
    for (const connection of clients.open) {
      const { group } = connection.endpoint;
      const movedAtMs = this.#vipMovedAtMs[group]!;
      // The kernel destroys a masqueraded flow with the VIP, so nothing is left to hand over.
      const isDestroyed = plan.masquerades && connection.openedAtMs <= movedAtMs;
      const untilMs = isDestroyed || this.#isTakingOver(group) ? movedAtMs : world.nowMs;
      if (untilMs - connection.dueAtMs < lossWindowMs + (plan.eventStallMs ?? 0)) continue;
      const isSafe = keepsQuorum || untilMs - connection.dueAtMs >= uncommittedMs;
      (isSafe ? this.#oldConnections : this.#newConnections).add(connection);
    }
  }

  /** Its first reply was held until it was committed. It survives every fault from now on, however young it is. */
  protectCommitted(connection: Connection): void {
    this.#oldConnections.add(connection);
  }

  /** Its first reply was held until these kernels had it. It survives while one of them does. */
  protectCopied(connection: Connection, kernels: readonly object[]): void {
    this.#oldConnections.add(connection);
    this.#kernels.set(connection, kernels);
  }

  /** A preferred node may preempt at any time. Its first connections reach the log only with the resync after its activation. */
  #isTakingOver(group: number): boolean {
    return this.#site.owners(group).some(({ daemon }) => {
      const role = daemon?.member.groups[group]?.role;
      return role?.name !== 'active' || role.gap !== 0;
    });
  }

  /** A fault has ended that the daemons of the VIPs' owners have outlived. They hand over the connections that began meanwhile. */
  protectNew(): void {
    const { clients, plan } = this.#site;
    if (plan.masquerades) return;
    for (const connection of clients.open) {
      // The VIP may have moved to the fault's machine meanwhile.
      const isAlive = clients.openers.get(connection)?.process.isAlive;
      const isReplicated = Number.isFinite(connection.dueAtMs);
      // It has expired on the only firewall that had it before that could hand it over.
      if (!this.#logged.has(connection) && clients.hasTimedOut(connection)) continue;
      if (isAlive && isReplicated && !clients.openedEarly.has(connection))
        this.#newConnections.add(connection);
    }
  }

  /** The cluster has recovered: a connection that does not work now is lost. */
  check(): void {
    const { clients, world } = this.#site;
    for (const connection of clients.open) {
      const owner = this.#site.owners(connection.endpoint.group)[0]!;
      const entry = connection.entryIn(owner.conntrack);
      if (entry !== undefined && !this.#expiresWhenIdle(connection, entry)) continue;
      world.violate(`survival: ${connection} is lost`, this.#exemptions(connection));
      clients.abandon(connection);
    }
    for (const it of [this.#oldConnections, this.#newConnections, this.#released]) it.clear();
  }

  #exemptions(connection: Connection): Exemptions {
    const isGone = (kernel: object): boolean =>
      this.#site.firewalls.every(({ conntrack }) => conntrack !== kernel);
    const hasNoCopy =
      !this.#logged.has(connection) && this.#kernels.get(connection)?.every(isGone) === true;
    if (this.#oldConnections.has(connection))
      return { 'lost: NAT port': this.#hasLostPort(connection), 'lost: table emptied': hasNoCopy };
    const young = connection.endpoint.waitMs ? 'lost: mode' : 'lost: new';
    if (!this.#newConnections.has(connection))
      return { [this.#released.get(connection) ?? young]: true };
    return {
      // The standbys' copies go with their power, and a masqueraded entry with its VIP. Then only the log can have the connection.
      'lost: masquerade': this.#site.plan.masquerades && !this.#logged.has(connection),
      'lost: NAT port': this.#hasClashed(connection),
    };
  }

  /** The entry is in SYN_RECV if the handshake's last event was lost. */
  #expiresWhenIdle({ endpoint }: Connection, { flow, expiresAtMs }: Entry): boolean {
    const isHalfOpen = endpoint.isTcp && flow.tcpState === TcpState.synReceived;
    if (isHalfOpen) this.#site.world.coverage.add('established connection is half open');
    return isHalfOpen && expiresAtMs - this.#site.world.nowMs < idleMsMax;
  }

  /** Whether a kernel that got the VIP while its daemon did not run has given the NAT port to a newer connection. */
  #hasLostPort({ id, replyKey }: Connection): boolean {
    const { all, openedEarly, openedFrozen } = this.#site.clients;
    return all
      .slice(id)
      .some(
        (other) =>
          other.replyKey === replyKey && (openedEarly.has(other) || openedFrozen.has(other)),
      );
  }

  /** Whether another client has had its NAT port. */
  #hasClashed(connection: Connection): boolean {
    const { clients } = this.#site;
    const clashes = (other: Connection): boolean =>
      other.key !== connection.key && other.replyKey === connection.replyKey;
    return clients.floodKeys.has(connection.replyKey) || clients.all.some(clashes);
  }
}
