import type { Endpoint } from './port.ts';
import { opposite, SessionHistory, type Side, sides } from './session-history.ts';

/** A session that the origin, which has the traffic before the move, has just forwarded in both directions. */
export interface LiveSession {
  readonly family: 'ipv4' | 'ipv6';
  readonly isTcp: boolean;
  /** The origin's interface to each side. */
  readonly interfaces: readonly [string, string];
  /** The client and the server, by their real addresses. */
  readonly hosts: readonly [Endpoint, Endpoint];
  /** It stands for all new connections to one server. The client is one of many. */
  readonly isService?: true;
}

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

  /** A hook, a lease or a routing daemon is still at work. TCP pauses for a long time after that, so silence means nothing any more. */
  noteSettling(round: number): void {
    this.#settledRound = round;
    this.#isBusy &&= round - this.#movedRound < pauseRounds;
  }

  /** An endpoint sends to the target, and the session has not gone on yet. */
  get isWaiting(): boolean {
    return !this.hasContinued && sides.some((side) => this.target.arrived[side].last > 0);
  }

  /** Whether a firewall has lately received a packet of this side. */
  isSending(side: Side, round: number): boolean {
    const last = Math.max(this.origin.arrived[side].last, this.target.arrived[side].last);
    return last > Math.max(this.#movedRound + 1, round - pauseRounds);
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
  lastMisdirected(side: Side): number {
    // Clients that use the origin's own address as their gateway are not meant to move.
    if (this.live.isService) return 0;
    const { last } = this.origin.forwarded[side];
    if (last <= Math.max(this.#movedRound + 1, this.target.arrived[side].last)) return 0;
    // A host that the target cannot reach also retransmits to the origin.
    return this.live.isTcp && this.#isBusy ? Math.min(last, this.#lastProgress) : last;
  }

  /** The target keeps receiving packets of this side, and forwards none. */
  isDropped(side: Side, round: number): boolean {
    const [first, second] = this.target.arrived[side].rounds.filter(
      (it) => it > this.#settledRound,
    );
    const isRepeated = second !== undefined && round - first! >= answerRounds;
    return isRepeated && this.target.forwarded[side].last === 0;
  }

  /** The target forwards packets to this side, and has received none from it. */
  isOneWay(side: Side): boolean {
    return this.target.arrived[side].last === 0 && this.target.forwarded[opposite(side)].last > 0;
  }

  /** In how many rounds the other side has sent again, and no firewall got the answer that is due. 0 if that may be chance. */
  unansweredRounds(side: Side, round: number): number {
    if (this.#isClosed || !this.isOneWay(side) || !(this.live.isTcp || this.#isBusy)) return 0;
    const answered = Math.max(this.lastMisdirected(side), this.#lastProgress, this.#settledRound);
    const overdue = this.target.forwarded[opposite(side)].rounds.filter(
      (it) => it > answered && round - it >= answerRounds,
    );
    return overdue.length >= repeatsMin ? overdue.length : 0;
  }

  /** It has stopped since the move. That may also be its own end or pause. */
  isSilent(round: number): boolean {
    const lastPackets = sides.map((side) =>
      Math.max(this.origin.forwarded[side].last, this.target.forwarded[side].last),
    );
    const last = this.live.isTcp ? this.#lastProgress : Math.min(...lastPackets);
    // A client may stop opening connections at any time, and a download may have finished just before the move.
    const hasStoppedAtMove = !this.live.isService && last >= this.#movedRound - answerRounds;
    if (!hasStoppedAtMove && !this.isSending(0, round)) return false;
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
