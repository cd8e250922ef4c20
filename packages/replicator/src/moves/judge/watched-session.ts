import type { Endpoint } from './port.ts';
import { opposite, SessionHistory, type Side, sides } from './session-history.ts';

/** A session that the origin, which has the traffic before the move, has just forwarded in both directions. */
export interface LiveSession {
  readonly family: 'ipv4' | 'ipv6';
  readonly isTcp: boolean;
  /** What a broken firewall could treat alike: the IP version, the two interfaces and the `kind`. */
  readonly group: string;
  /** For messages, such as `UDP sessions` or `TCP sessions with large packets`. */
  readonly kind: string;
  /** The origin's interface to each side. */
  readonly interfaces: readonly [string, string];
  /** The client and the server, by their real addresses. */
  readonly hosts: readonly [Endpoint, Endpoint];
  /** It stands for all new connections to one server. The client is one of many. */
  readonly isService?: true;
}

/**
 * What has become of a session since the move.
 *
 * - `neutral`: a host has closed it, or it has too few packets to tell.
 * - `pending`: it was busy, and may still go on.
 * - `behind`: it goes on, but a neighbor still sends its packets to the origin. `left-behind`: the same, after the neighbors' time to follow.
 * - `unforwarded`: the target receives its packets, and forwards none.
 */
export type SessionState =
  | 'goes-on'
  | 'neutral'
  | 'pending'
  | 'behind'
  | 'left-behind'
  | 'stopped'
  | 'unforwarded';

/** The least time between two rounds. Waits are counted in rounds, so that a stall of the machines does not use them up. */
export const roundMs = 250;
/** A packet is forwarded, and answered, within this time. */
const answerRounds = 750 / roundMs;
/** A busy session has no longer pause. */
export const pauseRounds = 1_500 / roundMs;
/** Fewer packets may be the last acknowledgements before a pause. */
const repeatsMin = 3;

/** What the counters of both firewalls show about one session. */
export class WatchedSession {
  readonly live: LiveSession;
  readonly origin = new SessionHistory();
  readonly target = new SessionHistory();
  /** It had steady traffic until the move, so its silence means something. */
  #isBusy = false;
  #movedRound = 0;
  /** Up to this round, the target was not complete. */
  #settledRound = 0;

  constructor(live: LiveSession) {
    this.live = live;
  }

  noteMove(round: number): void {
    const { forwarded, progress } = this.origin;
    const counters = this.live.isTcp ? [...forwarded, progress] : forwarded;
    this.#isBusy = counters.every(
      ({ rounds, last }) => rounds.length >= repeatsMin && round - last < pauseRounds,
    );
    this.#movedRound = round;
    this.#settledRound = round;
  }

  /** A hook, a lease or a routing daemon has done its work. If that took long, TCP has backed off, and silence means nothing any more. */
  noteSettled(round: number): void {
    this.#settledRound = round;
    this.#isBusy &&= round - this.#movedRound < pauseRounds;
  }

  /** @param dueRound the neighbors should have followed the move by then */
  stateAt(round: number, dueRound: number): SessionState {
    if (sides.some((side) => this.#isDropped(side, round))) return 'unforwarded';
    if (this.isSilent(round) || this.#isUnanswered(round)) return 'stopped';
    const throughOrigin = this.#lastThroughOrigin;
    if (throughOrigin > dueRound) return 'left-behind';
    if (throughOrigin > this.#movedRound + answerRounds) return 'behind';
    if (this.hasContinued) return 'goes-on';
    const isAwaited =
      this.#isBusy && !this.#isClosed && round - this.#movedRound <= pauseRounds + 1;
    return isAwaited ? 'pending' : 'neutral';
  }

  /** Some of its packets still passed the origin a moment ago. */
  hasJustPassedOrigin(round: number): boolean {
    return this.#lastThroughOrigin > Math.max(this.#movedRound + 1, round - 2 * pauseRounds);
  }

  /** The target has received packets of this side, and forwarded none. */
  isUnforwarded(side: Side): boolean {
    const { arrived, forwarded } = this.target;
    return arrived[side].last > 0 && forwarded[side].last === 0;
  }

  /** The target has refused a packet, and no host has sent another since the return. So the target has answered with a reset. */
  wasEndedByTarget(returnRound: number): boolean {
    const isSending = sides.some((side) => this.origin.arrived[side].last > returnRound);
    return !isSending && sides.some((side) => this.isUnforwarded(side));
  }

  /** It went on through the target. Packets that were under way during the move do not prove that. */
  get hasContinued(): boolean {
    return this.#lastExchange(this.target) > this.#movedRound + 1 && !this.#hasStalledEarly;
  }

  /** It went on for longer than a sender does that gets no acknowledgements. */
  get hasLasted(): boolean {
    const isLate = this.#lastExchange(this.target) > this.#movedRound + 1 + answerRounds;
    return this.hasContinued && (isLate || !this.live.isTcp);
  }

  /** The last round in which this side still sent through the origin; 0 if it has changed to the target. */
  #lastMisdirected(side: Side): number {
    // Clients that use the origin's own address as their gateway are not meant to move.
    if (this.live.isService) return 0;
    const { last } = this.origin.forwarded[side];
    if (last <= Math.max(this.#movedRound + 1, this.target.arrived[side].last)) return 0;
    // A host that the target cannot reach also retransmits to the origin.
    return this.live.isTcp && this.#isBusy ? Math.min(last, this.#lastProgress) : last;
  }

  get #lastThroughOrigin(): number {
    return Math.max(this.#lastMisdirected(0), this.#lastMisdirected(1));
  }

  /** The target keeps receiving packets of this side, and forwards none. */
  #isDropped(side: Side, round: number): boolean {
    const [first, second] = this.target.arrived[side].rounds.filter(
      (it) => it > this.#settledRound,
    );
    const isRepeated = second !== undefined && round - first! >= answerRounds;
    return isRepeated && this.isUnforwarded(side) && !this.origin.isClosed;
  }

  /** The target forwards packets to this side, and has received none from it. */
  isOneWay(side: Side): boolean {
    return this.target.arrived[side].last === 0 && this.target.forwarded[opposite(side)].last > 0;
  }

  /** A TCP endpoint keeps sending through the target, and nothing is acknowledged. That needs no steady traffic before the move. */
  #isUnanswered(round: number): boolean {
    if (!this.live.isTcp || this.#isClosed || this.hasContinued) return false;
    const answered = Math.max(this.#lastProgress, this.#settledRound);
    const isOverdue = (it: number): boolean => it > answered && round - it >= answerRounds;
    return this.target.forwarded.some(
      ({ rounds }) => rounds.filter(isOverdue).length >= repeatsMin,
    );
  }

  /** Whether a firewall has lately received a packet of the client. */
  #isClientSending(round: number): boolean {
    const last = Math.max(this.origin.arrived[0].last, this.target.arrived[0].last);
    return last > Math.max(this.#movedRound + 1, round - pauseRounds);
  }

  /** It has stopped since the move. That may also be its own end or pause. */
  isSilent(round: number): boolean {
    const lastPackets = sides.map((side) =>
      Math.max(this.origin.forwarded[side].last, this.target.forwarded[side].last),
    );
    const last = this.live.isTcp ? this.#lastProgress : Math.min(...lastPackets);
    // A client may stop opening connections at any time, and a download may have finished just before the move.
    const hasStoppedAtMove = !this.live.isService && last >= this.#movedRound - answerRounds;
    if (!hasStoppedAtMove && !this.#isClientSending(round)) return false;
    return this.#isBusy && !this.#isClosed && !this.hasContinued && round - last >= pauseRounds;
  }

  hasResumedAfter(round: number): boolean {
    return this.#lastExchange(this.origin) > round;
  }

  /** A service has resets all the time, so only one through the target is news. */
  get #isClosed(): boolean {
    return this.target.isClosed || (this.origin.isClosed && !this.live.isService);
  }

  /** If only one direction works, TCP still delivers new data until its first timeout. From then on it only retransmits. */
  get #hasStalledEarly(): boolean {
    const { progress, forwarded } = this.target;
    const isEarly = progress.last <= this.#settledRound + pauseRounds;
    if (!this.live.isTcp || this.live.isService || !isEarly || this.#isClosed) return false;
    const repeatsOf = (side: Side): number =>
      forwarded[side].rounds.filter((it) => it > progress.last + 1).length;
    return repeatsOf(0) + repeatsOf(1) >= 2;
  }

  get #lastProgress(): number {
    return Math.max(this.origin.progress.last, this.target.progress.last);
  }

  #lastExchange({ forwarded, progress }: SessionHistory): number {
    const last = Math.min(forwarded[0].last, forwarded[1].last);
    return this.live.isTcp ? Math.min(last, progress.last) : last;
  }
}
