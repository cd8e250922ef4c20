import { kindOf } from '../health/problems.ts';
import type { Logger } from '../ports.ts';
import { Alarm } from '../tasks.ts';
import type { Problem } from '../views/health.ts';
import type { AdministeredNode } from './administered-node.ts';
import type { StatusBoard } from './status-board.ts';
import { TakeoverRecorder } from './takeover-recorder.ts';

export interface HealthWatchDependencies {
  readonly node: AdministeredNode;
  readonly board: StatusBoard;
  readonly logger: Logger;
  /** Checks this machine again, before the status is read. */
  readonly poll: () => void;
  /** This node's report has changed. */
  readonly sendNote: () => void;
}

const intervalMs = 500;
/** An election, a planned move or a reconnection takes less, and is no problem. */
const lastingMs = 900;

interface Tracked {
  /** As it was logged, or will be. */
  problem: Problem;
  /** Since when it has been present, if it is not logged yet, or absent, if it is; else null. */
  sinceMs: number | null;
  isLogged: boolean;
}

/** Checks the health twice a second. It logs each problem when it begins and ends, and keeps the other members informed. */
export class HealthWatch {
  readonly #dependencies: HealthWatchDependencies;
  readonly #recorder: TakeoverRecorder;
  readonly #alarm: Alarm;
  /** By code and member. */
  readonly #tracked = new Map<string, Tracked>();
  #sent = '';
  #unsubscribe: (() => void) | null = null;

  constructor(dependencies: HealthWatchDependencies) {
    const { node, board } = dependencies;
    this.#dependencies = dependencies;
    this.#recorder = new TakeoverRecorder(node, board);
    this.#alarm = new Alarm(node.dependencies.clock, () => this.#check());
  }

  start(): void {
    this.#unsubscribe = this.#dependencies.node.events.onEvent(({ kind }) => {
      if (kind === 'vrrp' || kind === 'ready' || kind === 'activation') this.hurry();
    });
    this.#check();
  }

  /** Something has changed. The check waits a moment, so that it does not delay a takeover. */
  hurry(): void {
    this.#alarm.set(this.#dependencies.node.dependencies.clock.nowMs() + 20);
  }

  stop(): void {
    this.#alarm.stop();
    this.#unsubscribe?.();
  }

  #check(): void {
    const { node, board, poll, sendNote } = this.#dependencies;
    const nowMs = node.dependencies.clock.nowMs();
    this.#alarm.set(nowMs + intervalMs);
    poll();
    const status = board.status();
    const report = JSON.stringify(board.reportOf(status.node));
    if (report !== this.#sent) sendNote();
    this.#sent = report;
    this.#track(status.health?.problems ?? [], nowMs);
    this.#recorder.check(status);
  }

  #track(problems: readonly Problem[], nowMs: number): void {
    const logged = problems.filter(({ code }) => !kindOf(code)?.isUnlogged);
    const present = new Map(logged.map((it) => [`${it.code} ${it.member}`, it]));
    for (const [key, problem] of present) {
      if (!this.#tracked.has(key))
        this.#tracked.set(key, { problem, sinceMs: null, isLogged: false });
    }
    for (const [key, tracked] of this.#tracked) {
      const problem = present.get(key);
      if (!tracked.isLogged) tracked.problem = problem ?? tracked.problem;
      const isNews = (problem !== undefined) !== tracked.isLogged;
      tracked.sinceMs = isNews ? (tracked.sinceMs ?? nowMs) : null;
      if (tracked.sinceMs !== null && nowMs - tracked.sinceMs >= lastingMs)
        this.#announce(tracked, problems);
      if (problem === undefined && !tracked.isLogged) this.#tracked.delete(key);
    }
  }

  #announce(tracked: Tracked, present: readonly Problem[]): void {
    const { node, logger } = this.#dependencies;
    const { code, severity, member, message, cause, remedy } = tracked.problem;
    tracked.isLogged = !tracked.isLogged;
    tracked.sinceMs = null;
    if (tracked.isLogged) {
      logger[severity === 'error' ? 'error' : 'warn'](
        { problem: code, member, cause, remedy },
        message,
      );
      node.events.add('problem', message, { problem: code, severity });
    } else if (!isReplaced(tracked.problem, present)) {
      logger.info({ resolved: code, member }, `Resolved: ${message}`);
      node.events.add('problem', `Resolved: ${message}`, { resolved: code });
    }
  }
}

/** The member is still lost, now for another reason. */
function isReplaced({ code, member }: Problem, present: readonly Problem[]): boolean {
  if (!kindOf(code)?.isConnection) return false;
  return present.some((it) => it.member === member && kindOf(it.code)?.isConnection);
}
