import type { Logger } from '../../ports.ts';
import { Alarm, nextBeatMs } from '../../tasks.ts';
import { isSilent, silentMsMax } from '../health/facts/cluster-facts.ts';
import { kindOf } from '../health/registry/problems.ts';
import type { Problem } from '../views/health.ts';
import type { NodeStatus } from '../views/status.ts';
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
/** keepalived starts after this daemon, and the members have yet to connect. */
const startupMs = 3_000;

interface Tracked {
  /** As the log has it; null if it has not, or has it as resolved. */
  logged: Problem | null;
  /** Since when that has been out of date; null while it is current. */
  staleSinceMs: number | null;
}

/** Checks the health twice a second. It logs each problem when it begins and ends, and keeps the other members informed. */
export class HealthWatch {
  /** As of the last check. */
  status: NodeStatus | null = null;
  readonly #dependencies: HealthWatchDependencies;
  readonly #recorder: TakeoverRecorder;
  readonly #alarm: Alarm;
  /** By `keyOf`. */
  readonly #tracked = new Map<string, Tracked>();
  #sent = '';
  #quietUntilMs = 0;
  #unsubscribe: (() => void) | null = null;

  constructor(dependencies: HealthWatchDependencies) {
    const { node, board } = dependencies;
    this.#dependencies = dependencies;
    this.#recorder = new TakeoverRecorder(node, board);
    this.#alarm = new Alarm(node.dependencies.clock, () => this.#check());
  }

  start(): void {
    this.#quietUntilMs = this.#dependencies.node.dependencies.clock.nowMs() + startupMs;
    this.#unsubscribe = this.#dependencies.node.events.onEvent(({ kind }) => {
      if (kind === 'vrrp' || kind === 'ready' || kind === 'activation') this.hurry();
    });
    this.#dependencies.node.parts.firewall?.proof.prover.start(this.#dependencies.sendNote);
    this.#check();
  }

  /** Checks soon. It waits a moment, so that it does not delay a takeover. */
  hurry(): void {
    this.#alarm.set(this.#dependencies.node.dependencies.clock.nowMs() + 20);
  }

  /** The node is shutting down, so it is no news that it is not ready. The other members still get its reports. */
  mute(): void {
    this.#quietUntilMs = Number.POSITIVE_INFINITY;
  }

  stop(): void {
    this.#alarm.stop();
    this.#unsubscribe?.();
  }

  #check(): void {
    const { node, board, poll, sendNote } = this.#dependencies;
    const nowMs = node.dependencies.clock.nowMs();
    this.#alarm.set(nextBeatMs(nowMs, intervalMs));
    poll();
    const status = board.status();
    this.status = status;
    const report = JSON.stringify(board.reportOf(status.node));
    if (report !== this.#sent) sendNote();
    this.#sent = report;
    this.#track(status, nowMs);
    this.#recorder.check(status);
  }

  #track(status: NodeStatus, nowMs: number): void {
    const logged = (status.health?.problems ?? []).filter(({ code }) => !kindOf(code)?.isUnlogged);
    const present = new Map(logged.map((problem) => [keyOf(problem), problem]));
    for (const key of new Set([...present.keys(), ...this.#tracked.keys()])) {
      const tracked = this.#tracked.get(key) ?? { logged: null, staleSinceMs: null };
      const isHeld = tracked.logged !== null && isUnknown(tracked.logged, status);
      const current = present.get(key) ?? (isHeld ? tracked.logged : null);
      const isStale = current?.code !== tracked.logged?.code;
      tracked.staleSinceMs = isStale ? (tracked.staleSinceMs ?? nowMs) : null;
      // The message names the lost members, so they must count as silent by then.
      const waitMs = current?.code === 'no-quorum' ? silentMsMax : lastingMs;
      const hasLasted = nowMs - (tracked.staleSinceMs ?? nowMs) >= waitMs;
      if (hasLasted && nowMs >= this.#quietUntilMs) {
        if (current === null) this.#logEnd(tracked.logged!);
        else this.#logStart(current);
        tracked.logged = current;
        tracked.staleSinceMs = null;
      }
      if (current === null && tracked.logged === null) this.#tracked.delete(key);
      else this.#tracked.set(key, tracked);
    }
  }

  #logStart({ code, severity, member, message, cause, remedy }: Problem): void {
    const { node, logger } = this.#dependencies;
    logger[severity === 'error' ? 'error' : 'warn'](
      { problem: code, member, cause, remedy },
      message,
    );
    node.events.add('problem', message, { problem: code, severity });
  }

  #logEnd({ code, member, message }: Problem): void {
    const { node, logger } = this.#dependencies;
    logger.info({ resolved: code, member }, `Resolved: ${message}`);
    node.events.add('problem', `Resolved: ${message}`, { resolved: code });
  }
}

/** A lost member is one problem, whose reason may change. */
function keyOf({ code, member }: Problem): string {
  return `${kindOf(code)?.isConnection ? 'connection' : code} ${member}`;
}

/** A problem that this node can no longer see is not resolved. */
function isUnknown({ code, member }: Problem, { members, health }: NodeStatus): boolean {
  if (members.some((it) => it.id === member && isSilent(it))) return true;
  return (health?.problems ?? []).some((it) =>
    it.code === 'no-quorum'
      ? kindOf(code)?.needsQuorum
      : it.member === member && kindOf(it.code)?.isConnection,
  );
}
