/** One firewall's counters for one direction of a session: see `countedSets`. */
interface DirectionCounts {
  arrived: number;
  forwarded: number;
  acked: number;
  closed: number;
  /** Forwarded packets near the usual MTU. */
  large?: number;
  /** The outgoing interface; empty until a packet has left. */
  exit: string;
}

/** 0 is the client, which sends in the original direction. 1 is the server. */
export type Side = 0 | 1;
export const sides: readonly Side[] = [0, 1];

/** By the side that sends. */
export type SessionCounts = readonly [DirectionCounts, DirectionCounts];

export function noCounts(): SessionCounts {
  const none = { arrived: 0, forwarded: 0, acked: 0, closed: 0, exit: '' };
  return [{ ...none }, { ...none }];
}

export function sumOf(entries: readonly SessionCounts[]): SessionCounts {
  const sum = noCounts();
  for (const counts of entries) {
    for (const side of sides) {
      const total = sum[side];
      const { arrived, forwarded, acked, closed, exit } = counts[side];
      total.arrived += arrived;
      total.forwarded += forwarded;
      // The first number of a later entry may be one that an earlier entry has counted.
      total.acked += total.acked === 0 ? acked : Math.max(0, acked - 1);
      total.closed += closed;
      total.exit ||= exit;
    }
  }
  return sum;
}

export function opposite(side: Side): Side {
  return side === 0 ? 1 : 0;
}

/** The rounds in which a counter has grown. */
class Growth {
  readonly rounds: number[] = [];
  #count = 0;

  /** 0 if it has never grown. */
  get last(): number {
    return this.rounds.at(-1) ?? 0;
  }

  note(round: number, count: number): void {
    if (count <= this.#count) return;
    this.#count = count;
    this.rounds.push(round);
  }
}

/** When the packets of one session passed one firewall. A *round* is one reading of the counters; they count from 1. */
export class SessionHistory {
  /** These two are by the side that sends. */
  readonly arrived = [new Growth(), new Growth()] as const;
  readonly forwarded = [new Growth(), new Growth()] as const;
  /** A TCP endpoint has acknowledged new data. */
  readonly progress = new Growth();
  /** An endpoint has closed or reset it, or a router has reported an error. */
  isClosed = false;
  /** The interface that leads to each side. */
  readonly interfaces: [string, string] = ['', ''];

  note(round: number, counts: SessionCounts): void {
    let newAcks = 0;
    for (const side of sides) {
      const { arrived, forwarded, acked, closed, exit } = counts[side];
      this.isClosed ||= closed > 0;
      this.arrived[side].note(round, arrived);
      this.forwarded[side].note(round, forwarded);
      this.interfaces[opposite(side)] ||= exit;
      // The first number may be that of a retransmission.
      newAcks += Math.max(0, acked - 1);
    }
    this.progress.note(round, newAcks);
  }
}
