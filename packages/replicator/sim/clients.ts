import { Connection, type Endpoint, queriedSeconds } from './connection.ts';
import type { ConntrackModel } from './conntrack-model.ts';
import { waitMsOf } from './lossy-modes.ts';
import type { Machine } from './machine.ts';
import { simTimeouts } from './sim-kernel.ts';
import type { SitePlan } from './site-plan.ts';
import type { World } from './world.ts';

export interface ClientsDependencies {
  readonly world: World;
  readonly plan: SitePlan;
  /** The firewall that receives a packet for the group's VIP now, or null. */
  readonly route: (group: number) => Machine | null;
  /** Whether several firewalls have the group's VIP. */
  readonly isSplit: (group: number) => boolean;
}

/** Where and when a connection closed. */
interface Close {
  readonly conntrack: ConntrackModel;
  readonly atMs: number;
  /** The daemon that received the kernel's event, or null. */
  readonly listener: ConntrackModel['listener'];
  /** Another firewall had the VIP too. Nothing is deleted from such a kernel, so the connection stays open there. */
  readonly isSplit: boolean;
}

const openMax = 10;
const pauseMsMax = 500;
/** Few, so that clients choose the same port and NAT has to change it. */
const ports = 200;

/** Hosts that open, use and close connections through the owner of the VIP. */
export class Clients {
  readonly open = new Set<Connection>();
  /** All connections by id. */
  readonly all: Connection[] = [];
  /** The firewall that forwarded each open connection last. */
  readonly forwarders = new Map<Connection, Machine>();
  /** The daemon that ran on the firewall through which each connection opened. */
  readonly openers = new Map<Connection, Machine['daemon']>();
  /** The reply tuples that floods have taken. */
  readonly floodKeys = new Set<string>();
  readonly closed = new Map<Connection, Close>();
  /** Those that an operator has deleted on the MASTER. Their clients are banned. */
  readonly deleted = new Map<Connection, Close>();
  /** No connection opens or closes. The open ones are still used. */
  isPaused = false;
  readonly #dependencies: ClientsDependencies;
  /** Every endpoint is used once, or again after its connection has closed. */
  readonly #used = new Set<string>();
  readonly #usedAtMs = new Map<Connection, number>();
  readonly #reusable: Endpoint[] = [];

  constructor(dependencies: ClientsDependencies) {
    this.#dependencies = dependencies;
  }

  start(): void {
    const { world, plan } = this.#dependencies;
    const act = (): void => {
      world.clock.setTimer(world.random.between(0, plan.reusesTuples ? 100 : pauseMsMax), act);
      this.#useAll();
      if (world.random.chance(this.open.size / openMax / 2))
        this.#close(world.random.pick([...this.open]));
      else if (this.open.size < openMax && world.random.chance(0.5)) this.openOne();
    };
    act();
  }

  openOne(): void {
    if (this.isPaused) return;
    const { world, route, plan } = this.#dependencies;
    const { reusesTuples } = plan;
    const isReused = this.#reusable.length > 0 && world.random.chance(reusesTuples ? 0.8 : 0.2);
    const endpoint = isReused ? this.#reusable.pop()! : this.#drawEndpoint();
    const machine = route(endpoint.group);
    const connection = new Connection(this.all.length + 1, endpoint, world.nowMs);
    if (machine === null || this.#resumes(connection, machine)) return;
    const onOpen = (): void => {
      world.trace?.(machine.id, `connection ${connection} opens`);
      this.open.add(connection);
      const hasVip = machine.instances[endpoint.group]!.hasVip;
      if (hasVip) this.forwarders.set(connection, machine);
      if (!reusesTuples || !endpoint.isTcp || world.random.chance(0.6)) return;
      world.clock.setTimer(world.random.between(0, 15), () => {
        // Otherwise it would choose a firewall for each packet, faster than any message between them.
        if (this.#dependencies.isSplit(endpoint.group)) return;
        if (this.open.has(connection) && this.#close(connection))
          world.clock.setTimer(world.random.between(0, 10), () => this.openOne());
      });
    };
    const isRandom = reusesTuples && world.random.chance(0.5);
    const natPort = isRandom ? 10_000 + connection.id : endpoint.port;
    if (plan.reusesUdp && !endpoint.isTcp && world.random.chance(0.6))
      this.#query(connection, machine, natPort);
    else connection.open(machine.conntrack, onOpen, natPort);
    this.all.push(connection);
    this.#noteOpener(connection, machine);
  }

  /** The client asks again at about the time when the entry expires. */
  #query(connection: Connection, machine: Machine, natPort: number): void {
    const { world } = this.#dependencies;
    world.trace?.(machine.id, `connection ${connection} queries`);
    connection.query(machine.conntrack, natPort);
    world.clock.setTimer(1_000 * queriedSeconds * world.random.between(0.9, 1.5), () => {
      this.#reusable.push(connection.endpoint);
      if (this.open.size < openMax) this.openOne();
    });
  }

  /** @returns whether an earlier UDP flow's entry takes the first packet. That flow then goes on. */
  #resumes({ endpoint, key }: Connection, machine: Machine): boolean {
    const entry = endpoint.isTcp ? undefined : machine.conntrack.find(key);
    if (entry === undefined) return false;
    const { world } = this.#dependencies;
    const earlier = this.all[entry.flow.mark - 1]!;
    // The server has seen a later NAT port, and does not answer this one.
    if (
      entry.replyKey !== earlier.replyKey ||
      earlier !== this.all.findLast((it) => it.key === key)
    )
      return true;
    world.trace?.(machine.id, `connection ${earlier} opens again`);
    earlier.openedAtMs = world.nowMs;
    earlier.use(machine.conntrack);
    this.closed.delete(earlier);
    this.open.add(earlier);
    this.forwarders.set(earlier, machine);
    this.#noteOpener(earlier, machine);
    return true;
  }

  #noteOpener(connection: Connection, machine: Machine): void {
    this.openers.set(connection, machine.daemon);
    connection.origin = machine.conntrack;
  }

  /** First packets that get no reply. */
  flood(machine: Machine, count: number): void {
    for (let sent = 0; sent < count; sent += 1) {
      const entry = new Connection(0, this.#drawEndpoint(), 0).begin(machine.conntrack);
      this.floodKeys.add(entry.replyKey);
    }
  }

  /** Whether a UDP flow has had no packet for its whole timeout, or will not have had one by its next. */
  hasTimedOut(connection: Connection): boolean {
    const usedAtMs = Math.max(connection.openedAtMs, this.#usedAtMs.get(connection) ?? 0);
    const idleMs = this.#dependencies.world.nowMs + pauseMsMax - usedAtMs;
    return !connection.endpoint.isTcp && idleMs >= 1_000 * simTimeouts.udpStreamSeconds;
  }

  /** As `conntrack -D` does. */
  delete(connection: Connection, machine: Machine): void {
    const entry = connection.entryIn(machine.conntrack);
    if (entry === undefined) return;
    machine.world.trace?.(machine.id, `connection ${connection} is deleted`);
    machine.conntrack.destroy(entry, 4_711);
    this.abandon(connection);
    this.deleted.set(connection, this.#endOn(machine, connection));
  }

  /** Its ends give up without a packet. */
  abandon(connection: Connection): void {
    this.open.delete(connection);
    this.forwarders.delete(connection);
  }

  #useAll(): void {
    const { world, route, plan } = this.#dependencies;
    for (const connection of this.open) {
      // A third of the TCP connections are idle.
      if (connection.endpoint.isTcp && connection.id % 3 === 0) continue;
      const machine = route(connection.endpoint.group);
      if (machine === null) {
        if (this.hasTimedOut(connection)) this.abandon(connection);
        continue;
      }
      if (connection.use(machine.conntrack)) {
        this.forwarders.set(connection, machine);
        this.#usedAtMs.set(connection, world.nowMs);
      } else {
        world.trace?.(machine.id, `drops a packet of ${connection}`);
        if (!plan.hasRandomNat || connection.endpoint.isTcp) continue;
        world.coverage.add('stray entry');
        connection.stray(machine.conntrack);
      }
    }
  }

  #close(connection: Connection): boolean {
    if (this.isPaused) return false;
    const { world, route, plan } = this.#dependencies;
    const machine = route(connection.endpoint.group);
    if (machine !== null && plan.hasDeletes && world.random.chance(0.5)) {
      this.delete(connection, machine);
      return false;
    }
    if (machine === null || !connection.close(machine.conntrack)) return false;
    world.trace?.(machine.id, `connection ${connection} closes`);
    this.abandon(connection);
    this.closed.set(connection, this.#endOn(machine, connection));
    if (connection.endpoint.isTcp || plan.reusesUdp) this.#reusable.push(connection.endpoint);
    return true;
  }

  #endOn({ conntrack, world }: Machine, { endpoint }: Connection): Close {
    const isSplit = this.#dependencies.isSplit(endpoint.group);
    return { conntrack, atMs: world.nowMs, listener: conntrack.listener, isSplit };
  }

  #drawEndpoint(): Endpoint {
    const { world, plan } = this.#dependencies;
    const { random } = world;
    for (;;) {
      const [group, client] = [
        random.integer(0, plan.groups - 1),
        random.integer(1, plan.hasLossyModes ? 55 : 50),
      ];
      const port = 2_000 + random.integer(0, ports);
      const name = `${group} ${client} ${port}`;
      if (this.#used.has(name)) continue;
      this.#used.add(name);
      const isTcp = random.chance(plan.reusesUdp ? 0.5 : 0.75);
      return { group, client, port, isTcp, waitMs: plan.hasLossyModes ? waitMsOf(client) : 0 };
    }
  }
}
