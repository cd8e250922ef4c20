import type { Endpoint } from './port.ts';
import { opposite, type Side, sides } from './session-history.ts';
import { type LiveSession, pauseRounds, roundMs, type WatchedSession } from './watched-session.ts';

/**
 * What moves the traffic.
 *
 * - `scripts`: VRRP, and a notify script of keepalived that may add addresses or routes later.
 * - `free`: the routers may use any firewall, whichever node is active.
 */
export type Mover = 'vrrp' | 'scripts' | 'hook' | 'routes' | 'free';

export interface InterfaceFinding {
  readonly name: string;
  /** Empty if the target has not used it. */
  readonly nameOnTarget: string;
  readonly family: LiveSession['family'];
  readonly sessions: number;
  readonly continued: number;
  /** `stayed`: its traffic has not left the origin, which is no fault yet. `stalled`: silent on the target, and resumed on the origin. `stopped`: silent on a target that keeps the traffic. */
  readonly state: 'continued' | 'quiet' | 'stayed' | (typeof faults)[number];
}

const faults = ['dropped', 'unanswered', 'misdirected', 'stalled', 'stopped'] as const;

/** How long sessions may pause after the move, and how long they may go on through the origin. */
const patience: Readonly<Record<Mover, { pauseMs: number; misdirectedMs: number }>> = {
  vrrp: { pauseMs: 1_500, misdirectedMs: 2_000 },
  scripts: { pauseMs: 5_000, misdirectedMs: 35_000 },
  hook: { pauseMs: 5_000, misdirectedMs: 35_000 },
  routes: { pauseMs: 5_000, misdirectedMs: 35_000 },
  free: { pauseMs: 5_000, misdirectedMs: Number.POSITIVE_INFINITY },
};
/** The wait for the next packets of sparse sessions. */
export const sparseMs = 6_000;
/** Fewer sessions may stop together by chance. */
const coincidenceMax = 3;
/** A lossy link may lose so many requests in a row. */
const lossesMax = 4;
/** So many hosts hardly fail together, just as the traffic moves. */
const manyHosts = 3;

/** One side of a session. */
interface End {
  readonly session: WatchedSession;
  readonly side: Side;
}

interface Interface {
  readonly finding: InterfaceFinding;
  /** They have stopped, for which the target may be to blame. */
  readonly silent: readonly End[];
}

export interface JudgementInputs {
  readonly mover: Mover;
  /** When the target was active, and had all that comes with the role. */
  readonly settledRound: number;
  readonly round: number;
  /** The addresses that have answered a probe of the origin. */
  readonly aliveHosts: ReadonlySet<string>;
}

export function isFault({ state }: InterfaceFinding): boolean {
  return faults.some((it) => it === state);
}

/** Judges each interface by the sessions that use it, as they are in one round. */
export class Judgement {
  readonly #mover: Mover;
  readonly #round: number;
  readonly #settledRound: number;
  readonly #aliveHosts: ReadonlySet<string>;
  readonly #interfaces: readonly Interface[];
  readonly #wasMisdirected: boolean;
  readonly #haveAllLasted: boolean;

  constructor(sessions: readonly WatchedSession[], inputs: JudgementInputs) {
    const { mover, settledRound, round } = inputs;
    this.#aliveHosts = inputs.aliveHosts;
    this.#mover = mover;
    this.#round = round;
    this.#settledRound = settledRound;
    this.#haveAllLasted = sessions.every((it) => it.hasLasted);
    const interfaces = endsByInterface(sessions);
    this.#interfaces = interfaces.map((ends) => ({
      finding: this.#findingOf(ends),
      silent: this.#silentOf(ends),
    }));
    this.#wasMisdirected = interfaces.flat().some(({ session, side }) => {
      return session.lastMisdirected(side) > Math.max(settledRound, round - 2 * pauseRounds);
    });
  }

  /** Silent sessions count as stalled as soon as most of them have resumed on the origin. */
  get findings(): readonly InterfaceFinding[] {
    return this.#interfaces.map(({ finding, silent }) => {
      const resumed = silent.filter(({ session }) => session.hasResumedAfter(this.#round));
      const hasStalled = !isFault(finding) && 2 * resumed.length > silent.length;
      return hasStalled ? { ...finding, state: 'stalled' } : finding;
    });
  }

  /** For traffic that stays on the target, so that no return can confirm a suspicion. */
  get findingsWithoutReturn(): readonly InterfaceFinding[] {
    return this.#interfaces.map(({ finding, silent }) =>
      !isFault(finding) && this.#areSuspect(silent) ? { ...finding, state: 'stopped' } : finding,
    );
  }

  /** No session goes on, neither through the target nor still through the origin. */
  get isTotalLoss(): boolean {
    return this.findings.every((it) => it.continued === 0 && it.state !== 'misdirected');
  }

  get hasFailed(): boolean {
    return this.findings.some(isFault);
  }

  /** Only a return shows whether the target is the cause. */
  get hasSilence(): boolean {
    return this.#interfaces.some(({ silent }) => silent.length > 0);
  }

  /** Sessions have stopped although their hosts work, so the traffic should return. */
  get isSuspect(): boolean {
    return this.#interfaces.some(({ silent }) => this.#areSuspect(silent));
  }

  /** The hosts of stopped sessions that send nothing. They may have failed just as the traffic moved. */
  get suspectHosts(): Endpoint[] {
    const ends = this.#interfaces.flatMap(({ silent }) => [...silent, ...silent.map(farEnd)]);
    return ends.filter((it) => !this.#isAlive(it)).map(hostOf);
  }

  /** Some traffic still passed the origin a moment ago. It will either follow the move, or become a fault. */
  get awaitsRedirection(): boolean {
    return this.#wasMisdirected && this.#mover !== 'free';
  }

  /** A longer stay on the target would show nothing more. */
  get isComplete(): boolean {
    const { findings } = this;
    if (this.#haveAllLasted) return true;
    if (this.awaitsRedirection) return false;
    const hasContinued = findings.every(({ state }) => state === 'continued');
    const waitMs = hasContinued ? 2 * patience[this.#mover].pauseMs : sparseMs;
    return this.#elapsedMs(this.#round) >= Math.min(waitMs, sparseMs);
  }

  get #isPauseOver(): boolean {
    return this.#elapsedMs(this.#round) >= patience[this.#mover].pauseMs;
  }

  #areSuspect(silent: readonly End[]): boolean {
    const areAlive = (ends: readonly End[]): boolean =>
      new Set(ends.map((it) => hostOf(it).address)).size >= manyHosts ||
      ends.some((it) => this.#isAlive(it));
    return areAlive(silent) && areAlive(silent.map(farEnd));
  }

  #isAlive(end: End): boolean {
    return (
      end.session.isSending(end.side, this.#round) || this.#aliveHosts.has(hostOf(end).address)
    );
  }

  #elapsedMs(round: number): number {
    return (round - this.#settledRound) * roundMs;
  }

  #findingOf(ends: readonly End[]): InterfaceFinding {
    const { session, side } = ends[0]!;
    const sessions = [...new Set(ends.map((it) => it.session))];
    const continued = sessions.filter((it) => it.hasContinued).length;
    return {
      name: session.live.interfaces[side],
      nameOnTarget: ends.map((it) => it.session.target.interfaces[it.side]).find(Boolean) ?? '',
      family: session.live.family,
      sessions: sessions.length,
      continued,
      state: this.#stateOf(ends, continued),
    };
  }

  #stateOf(ends: readonly End[], continued: number): InterfaceFinding['state'] {
    if (this.#isPauseOver) {
      if (ends.some(({ session, side }) => session.isDropped(side, this.#round))) return 'dropped';
      if (this.#unansweredOf(ends).some((it) => this.#isAlive(it))) return 'unanswered';
    }
    const lastMisdirected = Math.max(
      ...ends.map(({ session, side }) => session.lastMisdirected(side)),
    );
    if (this.#elapsedMs(lastMisdirected) > patience[this.#mover].misdirectedMs)
      return 'misdirected';
    if (continued > 0) return 'continued';
    return lastMisdirected > this.#settledRound + pauseRounds ? 'stayed' : 'quiet';
  }

  /** Empty if it may be chance. On free paths, the answers may pass a third firewall, and only TCP's acknowledgements show that. */
  #unansweredOf(ends: readonly End[]): readonly End[] {
    const roundsOf = ({ session, side }: End): number =>
      this.#mover !== 'free' || session.live.isTcp
        ? session.unansweredRounds(side, this.#round)
        : 0;
    const unanswered = ends.filter((it) => roundsOf(it) > 0);
    const continued = ends.filter(({ session }) => session.hasContinued);
    const losses = unanswered.reduce((sum, it) => sum + roundsOf(it), 0);
    const isMany = weightOf(unanswered) > Math.min(continued.length, coincidenceMax);
    return isMany && losses > lossesMax ? unanswered : [];
  }

  /** Both interfaces of a session fall silent. One whose packets reach the target, while the other's do not, is not the cause. */
  #silentOf(ends: readonly End[]): readonly End[] {
    if (!this.#isPauseOver) return [];
    const unanswered = this.#unansweredOf(ends);
    const continued = ends.filter(({ session }) => session.hasContinued);
    if (unanswered.length > 0 || continued.some(isTcp)) return unanswered;
    // A datagram may still be lost behind the target. So it is no evidence against TCP's missing acknowledgements.
    const suspects = continued.length > 0 ? ends.filter(isTcp) : ends;
    const silent = suspects.filter(({ session }) => session.isSilent(this.#round));
    const isCleared = silent.some(({ session, side }) => session.isOneWay(opposite(side)));
    const isSuspect = silent.some(({ session, side }) => session.isOneWay(side));
    return weightOf(silent) > coincidenceMax && (isSuspect || !isCleared) ? silent : [];
  }
}

/** A service counts for several sessions, because each of its connections has failed. */
function weightOf(ends: readonly End[]): number {
  return ends.reduce((sum, it) => sum + (it.session.live.isService ? coincidenceMax + 1 : 1), 0);
}

function isTcp({ session }: End): boolean {
  return session.live.isTcp;
}

function farEnd({ session, side }: End): End {
  return { session, side: opposite(side) };
}

function hostOf({ session, side }: End): Endpoint {
  return session.live.hosts[side];
}

function endsByInterface(sessions: readonly WatchedSession[]): End[][] {
  const interfaces = new Map<string, End[]>();
  for (const session of sessions) {
    for (const side of sides) {
      const key = `${session.live.interfaces[side]} ${session.live.family}`;
      if (!interfaces.has(key)) interfaces.set(key, []);
      interfaces.get(key)!.push({ session, side });
    }
  }
  return [...interfaces.keys()].sort().map((key) => interfaces.get(key)!);
}
