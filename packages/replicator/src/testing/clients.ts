import { Connection, type Endpoint } from './connection.ts';
import type { ConntrackModel } from './conntrack-model.ts';
import type { Machine } from './machine.ts';
import { groupNameOf } from './site-plan.ts';
import type { World } from './world.ts';

export interface ClientsDependencies {
  readonly world: World;
  readonly groups: number;
  readonly reusesTuples: boolean;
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
/** Few, so that clients choose the same port and NAT has to change it. */
const ports = 200;

/** Hosts that open, use and close connections through the owner of the VIP. */
export class Clients {
  readonly open = new Set<Connection>();
  /** All connections by id. */
  readonly all: Connection[] = [];
  /** The firewall that forwarded each open connection last. */
  readonly forwarders = new Map<Connection, Machine>();
  /** Opened through a firewall whose daemon had not yet been ready for their group since its start. */
  readonly openedEarly = new Set<Connection>();
  /** Opened through a firewall whose daemon was frozen. */
  readonly openedFrozen = new Set<Connection>();
  /** The daemon that ran on the firewall through which each connection opened. */
  readonly openers = new Map<Connection, Machine['daemon']>();
  /** The reply tuples that floods have taken. */
  readonly floodKeys = new Set<string>();
  readonly closed = new Map<Connection, Close>();
  readonly #dependencies: ClientsDependencies;
  /** Every endpoint is used once, or again after its TCP connection has closed. */
  readonly #used = new Set<string>();
  readonly #reusable: Endpoint[] = [];

  constructor(dependencies: ClientsDependencies) {
    this.#dependencies = dependencies;
  }

  start(): void {
    const { world, reusesTuples } = this.#dependencies;
    const act = (): void => {
      world.clock.setTimer(world.random.between(0, reusesTuples ? 100 : 500), act);
      this.#useAll();
      if (world.random.chance(this.open.size / openMax / 2))
        this.#close(world.random.pick([...this.open]));
      else if (this.open.size < openMax && world.random.chance(0.5)) this.openOne();
    };
    act();
  }

  openOne(): void {
    const { world, route, reusesTuples } = this.#dependencies;
    const isReused = this.#reusable.length > 0 && world.random.chance(reusesTuples ? 0.8 : 0.2);
    const endpoint = isReused ? this.#reusable.pop()! : this.#drawEndpoint();
    const machine = route(endpoint.group);
    const connection = new Connection(this.all.length + 1, endpoint, world.nowMs);
    if (machine === null) return;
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
    connection.open(machine.conntrack, onOpen, isRandom ? 10_000 + connection.id : endpoint.port);
    this.all.push(connection);
    this.openers.set(connection, machine.daemon);
    if (machine.daemon?.process.isRunning === false) this.openedFrozen.add(connection);
    if (!machine.daemon?.readyIn.has(groupNameOf(endpoint.group))) this.openedEarly.add(connection);
  }

  /** First packets that get no reply. */
  flood(machine: Machine, count: number): void {
    for (let sent = 0; sent < count; sent += 1) {
      const entry = new Connection(0, this.#drawEndpoint(), 0).begin(machine.conntrack);
      this.floodKeys.add(entry.replyKey);
    }
  }

  /** Its ends give up without a packet. */
  abandon(connection: Connection): void {
    this.open.delete(connection);
    this.forwarders.delete(connection);
  }

  #useAll(): void {
    const { world, route } = this.#dependencies;
    for (const connection of this.open) {
      // A third of the TCP connections are idle.
      if (connection.endpoint.isTcp && connection.id % 3 === 0) continue;
      const machine = route(connection.endpoint.group);
      if (machine === null) continue;
      if (connection.use(machine.conntrack)) this.forwarders.set(connection, machine);
      else world.trace?.(machine.id, `drops a packet of ${connection}`);
    }
  }

  #close(connection: Connection): boolean {
    const { world, route } = this.#dependencies;
    const machine = route(connection.endpoint.group);
    if (machine === null || !connection.close(machine.conntrack)) return false;
    world.trace?.(machine.id, `connection ${connection} closes`);
    this.abandon(connection);
    const { conntrack } = machine;
    const { listener } = conntrack;
    const isSplit = this.#dependencies.isSplit(connection.endpoint.group);
    this.closed.set(connection, { conntrack, atMs: world.nowMs, listener, isSplit });
    if (connection.endpoint.isTcp) this.#reusable.push(connection.endpoint);
    return true;
  }

  #drawEndpoint(): Endpoint {
    const { world, groups } = this.#dependencies;
    const { random } = world;
    for (;;) {
      const [group, client] = [random.integer(0, groups - 1), random.integer(1, 50)];
      const port = 2_000 + random.integer(0, ports);
      const name = `${group} ${client} ${port}`;
      if (this.#used.has(name)) continue;
      this.#used.add(name);
      return { group, client, port, isTcp: random.chance(0.75) };
    }
  }
}
