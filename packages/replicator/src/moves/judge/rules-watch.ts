import { type Endpoint, serviceKey } from './port.ts';
import { type SessionCounts, sides } from './session-history.ts';
import { countingFailure } from './session-watch.ts';
import { type LiveSession, pauseRounds, roundMs, WatchedSession } from './watched-session.ts';

/** What a change of one firewall's rules has done to a sample of its traffic. */
export interface StoppedSessions {
  /** In the sample. */
  readonly sessions: number;
  readonly stopped: number;
  /** Those of the stopped sessions that still send. The others may have paused by themselves. */
  readonly blocked: number;
  /** The servers in the sample that got new connections, and those that get none through any more. */
  readonly services: number;
  readonly stoppedServices: number;
  /** The servers of the stopped sessions, and those that get no new connections any more, as `ADDRESS PORT`. */
  readonly servers: readonly string[];
  /** Why the traffic could not be counted. */
  readonly error: string | null;
}

export interface RulesWatchDependencies {
  readonly node: string;
  /** In the order of the sessions. */
  readonly read: () => Promise<readonly SessionCounts[]>;
  readonly sleep: (ms: number) => Promise<void>;
  readonly close: () => Promise<void>;
}

const baselineRounds = 1_000 / roundMs;
const serversMax = 8;

/** Follows live sessions through a change of the rules, as `SessionWatch` does through a move. No method rejects. */
export class RulesWatch {
  readonly #sessions: readonly WatchedSession[];
  readonly #dependencies: RulesWatchDependencies;
  #round = 0;
  #error: string | null;

  constructor(
    sessions: readonly LiveSession[],
    dependencies: RulesWatchDependencies,
    error: string | null = null,
  ) {
    this.#sessions = sessions.map((it) => new WatchedSession(it));
    this.#dependencies = dependencies;
    this.#error = error;
  }

  /** Call it before the change. */
  takeBaseline(): Promise<void> {
    return this.#watch(baselineRounds);
  }

  /** Call it after the change. */
  async conclude(): Promise<StoppedSessions> {
    await this.#watch(1);
    const changedRound = this.#round;
    for (const session of this.#sessions) session.noteMove(changedRound);
    await this.#watch(pauseRounds + 2);
    await this.close();
    const counted = this.#error === null ? this.#sessions : [];
    const stopped = counted.filter((it) => this.#hasStopped(it, changedRound));
    const isSession = ({ live }: WatchedSession): boolean => !live.isService;
    const isSending = ({ origin }: WatchedSession): boolean =>
      sides.some((side) => origin.arrived[side].last > changedRound + 1);
    const servers = stopped.map(({ live }): Endpoint => live.hosts[1]).map(serviceKey);
    return {
      sessions: counted.filter(isSession).length,
      stopped: stopped.filter(isSession).length,
      blocked: stopped.filter((it) => isSession(it) && isSending(it)).length,
      services: counted.filter(({ live }) => live.isService).length,
      stoppedServices: stopped.filter(({ live }) => live.isService).length,
      servers: [...new Set(servers)].slice(0, serversMax),
      error: this.#error,
    };
  }

  close(): Promise<void> {
    return this.#dependencies.close();
  }

  #hasStopped(session: WatchedSession, changedRound: number): boolean {
    const { arrived, forwarded } = session.origin;
    const isDropped = sides.some(
      (side) => arrived[side].last > changedRound + 1 && forwarded[side].last <= changedRound,
    );
    return isDropped || session.isSilent(this.#round);
  }

  async #watch(rounds: number): Promise<void> {
    const { node, read, sleep } = this.#dependencies;
    if (this.#sessions.length === 0) return;
    try {
      for (let left = rounds; left > 0 && this.#error === null; left -= 1) {
        await sleep(roundMs);
        const counts = await read();
        this.#round += 1;
        for (const [at, it] of this.#sessions.entries()) it.origin.note(this.#round, counts[at]!);
      }
    } catch (error) {
      this.#error = countingFailure(node, error);
    }
  }
}
