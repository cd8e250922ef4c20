import { opposite, SessionHistory, type Side, sides } from './session-history.ts';

/** A session that the origin, which has the traffic before the drill, has just forwarded in both directions. */
export interface LiveSession {
  readonly family: 'ipv4' | 'ipv6';
  readonly isTcp: boolean;
  /** The origin's interface to each side. */
  readonly interfaces: readonly [string, string];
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
  }

  /** It went on through the target. Packets that were under way during the move do not prove that. */
  get hasContinued(): boolean {
    return this.#lastExchange(this.target) > this.#movedRound + 1;
  }

  /** The last round in which this side still sent through the origin; 0 if it has changed to the target. */
  lastStray(side: Side): number {
    const { last } = this.origin.forwarded[side];
    if (last <= Math.max(this.#movedRound + 1, this.target.arrived[side].last)) return 0;
    // A host that the target cannot reach also retransmits to the origin.
    return this.live.isTcp && this.#isBusy ? Math.min(last, this.#lastProgress) : last;
  }

  /** The target receives the packets of this side, and forwards none. */
  isDropped(side: Side, round: number): boolean {
    const first = this.target.arrived[side].rounds[0] ?? round;
    return this.target.forwarded[side].last === 0 && round - first >= answerRounds;
  }

  /** The target forwards packets to this side, and has received none from it. */
  isOneWay(side: Side): boolean {
    return this.target.arrived[side].last === 0 && this.target.forwarded[opposite(side)].last > 0;
  }

  /** The other side keeps sending, and no firewall gets the answer that is due. */
  isUnanswered(side: Side, round: number): boolean {
    if (!this.isOneWay(side) || !(this.live.isTcp || this.#isBusy)) return false;
    const answered = Math.max(this.lastStray(side), this.#lastProgress);
    const repeats = this.target.forwarded[opposite(side)].rounds.filter((it) => it > answered);
    return repeats.length >= repeatsMin && round - repeats[repeatsMin - 1]! >= answerRounds;
  }

  /** It has stopped since the move. That may also be its own end or pause. */
  isSilent(round: number): boolean {
    const lastPackets = sides.map((side) =>
      Math.max(this.origin.forwarded[side].last, this.target.forwarded[side].last),
    );
    const last = this.live.isTcp ? this.#lastProgress : Math.min(...lastPackets);
    return this.#isBusy && !this.hasContinued && round - last >= pauseRounds;
  }

  hasResumedAfter(round: number): boolean {
    return this.#lastExchange(this.origin) > round;
  }

  get #lastProgress(): number {
    return Math.max(this.origin.progress.last, this.target.progress.last);
  }

  #lastExchange({ forwarded, progress }: SessionHistory): number {
    const last = Math.min(forwarded[0].last, forwarded[1].last);
    return this.live.isTcp ? Math.min(last, progress.last) : last;
  }
}
