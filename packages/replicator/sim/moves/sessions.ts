import type { Side } from '../../src/moves/judge/session-history.ts';
import { Connection, serverAddress } from '../connection.ts';
import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';

/** Where a firewall loses the packets of one side. No check sees that before a move. */
export interface HiddenFault {
  readonly side: Side;
  /** `link`: the neighbor ignores its gratuitous ARP, and sends them to the former MASTER. `reset`: the filter answers TCP with a reset. */
  readonly at: 'link' | 'ingress' | 'filter' | 'reset' | 'egress';
  /** Default: all sessions. */
  readonly only?: SessionKind;
}

/** `large`: TCP with large packets. */
export type SessionKind = 'tcp' | 'large' | 'udp';

/** What happens to one client, whichever firewall has the traffic. `deaf`: it misses the broadcasts. */
export interface Mishap {
  readonly client: number;
  readonly kind: 'asleep' | 'banned' | 'deaf';
  readonly untilMs: number;
}

interface Session {
  readonly connection: Connection;
  readonly kind: SessionKind;
  readonly intervalMs: number;
  isReset: boolean;
  /** Of its requests, so many have been answered. */
  answered: number;
  answeredAtMs: number;
}

/** As in Linux. */
const retransmitMs = { first: 200, max: 120_000 } as const;

/** Sessions with requests and answers, packet by packet. TCP doubles its wait with each retransmission. */
export class Sessions {
  readonly faults = new Map<Machine, HiddenFault>();
  /** Of the packets on each side, for all firewalls alike. */
  lossRate = 0;
  mishap: Mishap | null = null;
  readonly #site: Site;
  readonly #all: Session[] = [];
  /** The firewall to which each client sends. The server has the number 0. */
  readonly #gateways = new Map<number, Machine>();

  constructor(site: Site) {
    this.#site = site;
  }

  open(machine: Machine, kind: SessionKind, client: number, intervalMs: number): void {
    const { world } = this.#site;
    const id = this.#all.length + 1;
    const endpoint = { group: 0, isTcp: kind !== 'udp', client, port: 2_000 + id };
    const connection = new Connection(id, endpoint, world.nowMs);
    connection.open(machine.conntrack);
    const session = {
      connection,
      kind,
      intervalMs,
      isReset: false,
      answered: 0,
      answeredAtMs: world.nowMs,
    };
    this.#all.push(session);
    world.clock.setTimer(world.random.between(0, intervalMs), () => this.#request(session));
  }

  /** Those that have had no answer since that time, although one was due. */
  stalledSince(sinceMs: number): Connection[] {
    const { nowMs } = this.#site.world;
    return this.#all
      .filter((it) => !it.isReset && this.#mishapOf(it) === null)
      .filter((it) => it.answeredAtMs < sinceMs && it.answeredAtMs + it.intervalMs < nowMs)
      .map((it) => it.connection);
  }

  #request(session: Session, waitMs: number = retransmitMs.first): void {
    const { world, deadHosts } = this.#site;
    if (session.isReset) return;
    const isAnswered =
      this.#send(session, 0) && !deadHosts.has(serverAddress) && this.#send(session, 1);
    if (isAnswered) {
      session.answered += 1;
      session.answeredAtMs = world.nowMs;
    }
    if (isAnswered || !session.connection.endpoint.isTcp)
      world.clock.setTimer(session.intervalMs, () => this.#request(session));
    else
      world.clock.setTimer(waitMs, () =>
        this.#request(session, Math.min(2 * waitMs, retransmitMs.max)),
      );
  }

  /** @returns whether the packet has reached the other side */
  #send(session: Session, side: Side): boolean {
    const { connection, answered, kind } = session;
    const { isTcp } = connection.endpoint;
    const machine = this.#gatewayOf(session, side);
    const mishap = this.#mishapOf(session);
    if (machine === undefined || mishap === 'asleep') return false;
    if (this.#site.world.random.chance(this.lossRate)) return false;
    const lostAt = mishap === 'banned' ? 'filter' : this.#faultOf(machine, session, side);
    if (lostAt === 'ingress' || connection.entryIn(machine.conntrack) === undefined) return false;
    const counters = machine.daemon?.counters;
    counters?.onArrived(connection.id, side);
    session.isReset = lostAt === 'reset' && isTcp;
    if (lostAt === 'filter' || lostAt === 'reset') return false;
    connection.use(machine.conntrack);
    counters?.onForwarded(connection.id, side, isTcp ? answered : null, kind === 'large');
    return lostAt !== 'egress';
  }

  #gatewayOf(session: Session, side: Side): Machine | undefined {
    const { announced } = this.#site.segments[0]!;
    const host = side === 0 ? session.connection.endpoint.client : 0;
    const master = this.#site.firewalls.find(({ instances }) => instances[0] === announced);
    if (master === undefined || this.#faultOf(master, session, side) === 'link')
      return this.#gateways.get(host);
    const { mishap } = this;
    const hasMissed = mishap?.kind === 'deaf' && mishap.client === host;
    if (!hasMissed || (master.daemon?.counters?.announcedAtMs ?? 0) > mishap.untilMs)
      this.#gateways.set(host, master);
    return this.#gateways.get(host);
  }

  #mishapOf({ connection }: Session): Mishap['kind'] | null {
    const { mishap } = this;
    const applies = mishap?.client === connection.endpoint.client;
    return applies && this.#site.world.nowMs < mishap.untilMs ? mishap.kind : null;
  }

  #faultOf(machine: Machine, { kind }: Session, side: Side): HiddenFault['at'] | null {
    const fault = this.faults.get(machine);
    return fault?.side === side && (fault.only ?? kind) === kind ? fault.at : null;
  }
}
