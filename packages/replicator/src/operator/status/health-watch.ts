import type { Logger } from '../../base/ports.ts';
import { Alarm, nextBeatMs } from '../../base/tasks.ts';
import { alarmKey } from '../../health/judge/alarms.ts';
import { rowOf } from '../../health/registry/problems.ts';
import type { UnplannedFailover } from '../../health/unplanned-failovers.ts';
import type { Problem } from '../../views/health.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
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
  /** Gets the result of each check. */
  readonly onStatus?: (status: NodeStatus) => void;
}

const intervalMs = 500;

/** Checks the health twice a second. It logs each problem when it begins and ends, and keeps the other members informed. */
export class HealthWatch {
  /** As of the last check. */
  status: NodeStatus | null = null;
  readonly #dependencies: HealthWatchDependencies;
  readonly #recorder: TakeoverRecorder;
  readonly #alarm: Alarm;
  /** By `alarmKey`. */
  readonly #logged = new Map<string, Problem>();
  #sent = '';
  #isMuted = false;
  #unsubscribe: (() => void) | null = null;

  constructor(dependencies: HealthWatchDependencies) {
    const { node, board } = dependencies;
    this.#dependencies = dependencies;
    this.#recorder = new TakeoverRecorder(node, board);
    this.#alarm = new Alarm(node.dependencies.clock, () => this.#check());
  }

  get unplannedFailovers(): readonly UnplannedFailover[] {
    return this.#recorder.unplanned.list(this.#dependencies.node.dependencies.clock.nowMs());
  }

  start(): void {
    this.#unsubscribe = this.#dependencies.node.events.onEvent(({ kind }) => {
      if (kind === 'vrrp' || kind === 'ready' || kind === 'activation') this.hurry();
    });
    const { node, board, sendNote } = this.#dependencies;
    node.parts.firewall?.proof.prover.start(sendNote, (id) => board.responsiveForMs(id));
    this.#check();
  }

  /** Checks soon. It waits a moment, so that it does not delay a takeover. */
  hurry(): void {
    this.#alarm.set(this.#dependencies.node.dependencies.clock.nowMs() + 20);
  }

  /** The node is shutting down, so it is no news that it is not ready. The other members still get its reports. */
  mute(): void {
    this.#isMuted = true;
  }

  /** The operator stops or reloads the daemon. The other members get the report at once. */
  announce(plan: 'stop' | 'reload'): void {
    const { board, node } = this.#dependencies;
    if (plan === 'stop') board.plans.noteStop();
    else board.plans.noteReload(node.dependencies.clock.nowMs());
    this.#check();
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
    const status = board.check();
    this.status = status;
    const report = JSON.stringify(board.reportOf(status.node));
    if (report !== this.#sent) sendNote();
    this.#sent = report;
    if (!this.#isMuted) this.#log(board.alarms.filter((it) => !rowOf(it).isUnlogged));
    this.#recorder.check(status);
    this.#dependencies.onStatus?.(status);
  }

  #log(alarms: readonly Problem[]): void {
    const raised = new Map(alarms.map((it) => [alarmKey(it), it]));
    for (const [key, alarm] of raised) {
      if (this.#logged.get(key)?.code === alarm.code) continue;
      this.#logged.set(key, alarm);
      this.#logStart(alarm);
    }
    for (const [key, logged] of this.#logged) {
      if (raised.has(key)) continue;
      this.#logged.delete(key);
      this.#logEnd(logged);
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
