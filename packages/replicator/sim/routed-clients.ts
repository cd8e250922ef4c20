import type { Endpoint } from './connection.ts';
import type { Machine } from './machine.ts';
import { type Direction, type Packet, RoutedConnection } from './routed-connection.ts';
import { simTimeouts } from './sim-kernel.ts';
import { bucketOfClient } from './sim-steering.ts';
import type { Site } from './site.ts';
import { numberOf } from './site-plan.ts';
import { forwards, ownerFrom } from './steering-invariants.ts';

/** The firewall of each direction. */
export type Path = Record<Direction, Machine>;

/** Told of what happens to the connections. */
export interface ClientsObserver {
  onOpenFailed(connection: RoutedConnection): void;
  /** A reply has gone to another client. */
  onMisdelivered(connection: RoutedConnection, other: RoutedConnection): void;
  onDropped(connection: RoutedConnection, machine: Machine): void;
  onClosed(connection: RoutedConnection): void;
}

const openMax = 10;
const portsPerFirewall = 1_000;
/** A route signal expires unless the daemon renews it. */
const signalMs = 3_000;
const moveChance = 0.05;
const keepaliveMs = 600 * simTimeouts.udpStreamSeconds;
const directions = ['original', 'reply'] as const;

/** Hosts behind routers that send each flow, or each direction of it, to any firewall that announces its routes. */
export class RoutedClients {
  readonly open = new Map<RoutedConnection, Path>();
  /** All connections by id. */
  readonly all: RoutedConnection[] = [];
  /** Whether connections open and close. */
  isBusy = true;
  readonly #site: Site;
  readonly #observer: ClientsObserver;
  /** By reply tuple: the path of its newest connection. */
  readonly #begun = new Map<string, Path>();
  readonly #reusable: { readonly endpoint: Endpoint; readonly path: Path }[] = [];

  constructor(site: Site, observer: ClientsObserver) {
    this.#site = site;
    this.#observer = observer;
  }

  start(): void {
    const { world } = this.#site;
    const act = (): void => {
      world.clock.setTimer(world.random.between(50, 500), act);
      for (const [connection, path] of this.open) this.#use(connection, path);
      if (!this.isBusy) return;
      if (world.random.chance(this.open.size / openMax / 2)) this.#closeOne();
      else if (this.open.size < openMax) this.openOne();
    };
    act();
  }

  openOne(reuses: boolean = this.#site.world.random.chance(0.2)): void {
    const { world, plan } = this.#site;
    const reused = reuses ? this.#reusable.pop() : undefined;
    const id = this.all.length + 1;
    const bucket = bucketOfClient(reused?.endpoint.client ?? id % 200);
    const path = this.#route(reused?.path ?? null, bucket);
    if (path === null) return;
    const isTcp = world.random.chance(0.7);
    const endpoint = reused?.endpoint ?? { group: 0, client: id % 200, port: 2_000 + id, isTcp };
    const connection = new RoutedConnection(id, endpoint, world.nowMs);
    const range = plan.routes?.hasPortRanges ? numberOf(path.original.id) : 0;
    // With a port range, the kernel picks at random. Without NAT, the next connection has the same tuples.
    const isRandom = plan.routes?.isHasty && world.random.chance(0.5);
    const offset = isRandom ? Math.floor(world.random.between(0, 100)) : 0;
    // The model has one server. A range for each bucket stands for the ports towards different hosts.
    const firstPort =
      10_000 + (plan.routes?.isSteered ? 200 * bucket : portsPerFirewall * range) + offset;
    connection.start(path.original.conntrack, firstPort);
    const earlier = this.all.findLast(({ key }) => key === connection.key);
    world.trace?.(
      'clients',
      `${connection} begins${earlier ? `, with the tuple of ${earlier}` : ''}`,
    );

    for (const other of this.all) connection.shareMarks(other);
    this.all.push(connection);
    // Routers hash the tuple, so the replies to one NAT port take one path.
    const rival = this.#begun.get(connection.replyKey);
    if (rival && plan.routes?.isAsymmetric && this.#announcing().includes(rival.reply)) {
      path.reply = rival.reply;
    }
    this.#begun.set(connection.replyKey, path);
    const onReply = (hasPassed: boolean, takenFor: number = id): void => {
      const other = this.all[takenFor - 1]!;
      if (other.key !== connection.key) this.#observer.onMisdelivered(connection, other);
      const isOpen = hasPassed && connection.send(path.original.conntrack, 'original', 'ack');
      world.trace?.(
        'clients',
        `${connection} ${isOpen ? 'opens' : 'fails'} through ${nameOf(path)}`,
      );
      if (isOpen) this.#onOpen(connection, path);
      else {
        connection.giveUp();
        this.#observer.onOpenFailed(connection);
      }
    };
    const reply = (): void => connection.reply(path.reply.conntrack, onReply);
    world.clock.setTimer(world.random.between(0, 20), reply);
    // Firewalls without port ranges give the same port to connections that begin together.
    if (plan.routes?.isAsymmetric && !plan.routes.hasPortRanges && world.random.chance(0.3)) {
      world.clock.setTimer(world.random.between(0, 25), () => this.openOne());
    }
  }

  #onOpen(connection: RoutedConnection, path: Path): void {
    const { world, plan } = this.#site;
    this.open.set(connection, path);
    if (!plan.routes?.isHasty || !connection.endpoint.isTcp || world.random.chance(0.3)) return;
    world.clock.setTimer(world.random.between(0, 15), () => {
      if (!this.isBusy || !this.open.has(connection) || !this.#close(connection, path)) return;
      world.clock.setTimer(world.random.between(0, 10), () => this.openOne(true));
    });
  }

  /** The firewalls that are ready. If none is, those that have power. */
  #announcing(): readonly Machine[] {
    const powered = this.#site.firewalls.filter(
      (it) => it.hasPower && forwards(it) && it.conntrack.hasRuleset,
    );
    const ready = powered.filter(
      ({ daemon }) => daemon?.isReady && daemon.process.frozenMs < signalMs,
    );
    return ready.length > 0 ? ready : powered;
  }

  /** Keeps what it can of `path`. */
  #route(path: Path | null, bucket: number): Path | null {
    const { world, plan } = this.#site;
    const machines = this.#announcing();
    if (machines.length === 0) return null;
    if (plan.routes?.isSteered) {
      const steer = (): Machine => ownerFrom(this.#site, world.random.pick(machines), bucket);
      const steered = { original: steer(), reply: steer() };
      return Object.values(steered).every(forwards) ? steered : null;
    }
    const choose = (direction: Direction): Machine =>
      path && machines.includes(path[direction]) ? path[direction] : world.random.pick(machines);
    const original = choose('original');
    return { original, reply: plan.routes?.isAsymmetric ? choose('reply') : original };
  }

  #use(connection: RoutedConnection, path: Path): void {
    const { world } = this.#site;
    if (isQuiet(connection)) {
      if (connection.endpoint.isTcp || world.nowMs < connection.keepaliveAtMs) return;
      connection.keepaliveAtMs = world.nowMs + keepaliveMs;
    }
    const chance = isQuiet(connection) ? 0.5 : moveChance;
    const isMoved = world.nowMs - connection.openedAtMs > 300 && world.random.chance(chance);
    this.#send(connection, path, isMoved, ['ack', 'ack']);
  }

  #send(
    connection: RoutedConnection,
    path: Path,
    isMoved: boolean,
    packets: readonly Packet[],
  ): boolean {
    const next = this.#route(isMoved ? null : path, bucketOfClient(connection.endpoint.client));
    if (next === null) return false;
    if (nameOf(next) !== nameOf(path)) {
      this.#site.world.trace?.('clients', `${connection} moves to ${nameOf(next)}`);
    }
    Object.assign(path, next);
    return packets.every((packet, at) => {
      const direction = directions[at % 2]!;
      const hasPassed = connection.send(path[direction].conntrack, direction, packet);
      if (hasPassed) connection.usedAtMs = this.#site.world.nowMs;
      else this.#observer.onDropped(connection, path[direction]);
      return hasPassed;
    });
  }

  #closeOne(): void {
    const { world } = this.#site;
    const [connection, path] = world.random.pick([...this.open]);
    if (isQuiet(connection) && !connection.endpoint.isTcp && world.random.chance(0.8)) return;
    this.#close(connection, path);
  }

  /** UDP only falls silent. @returns whether its endpoint can be reused */
  #close(connection: RoutedConnection, path: Path): boolean {
    if (!this.#send(connection, path, false, ['ack', 'ack'])) return false;
    this.open.delete(connection);
    this.#site.world.trace?.('clients', `${connection} closes through ${nameOf(path)}`);
    if (!connection.endpoint.isTcp) return false;
    const isAborted = this.#site.plan.routes?.isHasty && connection.id % 2 === 0;
    this.#send(connection, path, false, isAborted ? ['rst'] : ['fin', 'fin', 'ack']);
    this.#observer.onClosed(connection);
    this.#reusable.push({ endpoint: connection.endpoint, path });
    return true;
  }
}

/** A third of the connections: TCP is idle, and UDP sends only keepalives. */
export function isQuiet({ id }: RoutedConnection): boolean {
  return id % 3 === 0;
}

function nameOf({ original, reply }: Path): string {
  return `${original.id} and ${reply.id}`;
}
