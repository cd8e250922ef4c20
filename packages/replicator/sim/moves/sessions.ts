import type { Side } from '../../src/moves/supervisor/session-history.ts';
import { Connection, serverAddress } from '../connection.ts';
import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';

/** Where a firewall loses the packets of one side. No check sees that before a move. */
export interface HiddenFault {
  readonly side: Side;
  /** `link`: the neighbor ignores its gratuitous ARP, and sends them to the former MASTER. */
  readonly at: 'link' | 'ingress' | 'filter' | 'egress';
}

interface Session {
  readonly connection: Connection;
  readonly intervalMs: number;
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
  readonly #site: Site;
  readonly #all: Session[] = [];
  /** By side: the firewall to which it sends. */
  readonly #gateways: (Machine | undefined)[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  open(machine: Machine, isTcp: boolean, intervalMs: number): void {
    const { world } = this.#site;
    const id = this.#all.length + 1;
    const endpoint = { group: 0, isTcp, client: 1 + (id % 2), port: 2_000 + id };
    const connection = new Connection(id, endpoint, world.nowMs);
    connection.open(machine.conntrack);
    const session = { connection, intervalMs, answered: 0, answeredAtMs: world.nowMs };
    this.#all.push(session);
    world.clock.setTimer(world.random.between(0, intervalMs), () => this.#request(session));
  }

  /** Those that have had no answer since that time, although one was due. */
  stalledSince(sinceMs: number): Connection[] {
    const { nowMs } = this.#site.world;
    return this.#all
      .filter((it) => it.answeredAtMs < sinceMs && it.answeredAtMs + it.intervalMs < nowMs)
      .map((it) => it.connection);
  }

  #request(session: Session, waitMs: number = retransmitMs.first): void {
    const { world, deadHosts } = this.#site;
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
  #send({ connection, answered }: Session, side: Side): boolean {
    const machine = this.#gatewayOf(side);
    if (machine === undefined || this.#site.world.random.chance(this.lossRate)) return false;
    const lostAt = this.#faultOf(machine, side);
    if (lostAt === 'ingress' || connection.entryIn(machine.conntrack) === undefined) return false;
    const counters = machine.daemon?.counters;
    counters?.onArrived(connection.id, side);
    if (lostAt === 'filter') return false;
    connection.use(machine.conntrack);
    counters?.onForwarded(connection.id, side, connection.endpoint.isTcp ? answered : null);
    return lostAt !== 'egress';
  }

  #gatewayOf(side: Side): Machine | undefined {
    const { announced } = this.#site.segments[0]!;
    const master = this.#site.firewalls.find(({ instances }) => instances[0] === announced);
    if (master !== undefined && this.#faultOf(master, side) !== 'link')
      this.#gateways[side] = master;
    return this.#gateways[side];
  }

  #faultOf(machine: Machine, side: Side): HiddenFault['at'] | null {
    const fault = this.faults.get(machine);
    return fault?.side === side ? fault.at : null;
  }
}
