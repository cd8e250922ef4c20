import type { PlanKind } from '../../views/health.ts';
import type { NodeStatus } from '../../views/status.ts';
import { briefMs } from '../registry/plan-kinds.ts';
import { firstProofMs } from './proof-board.ts';

/** A witness, or a firewall in a trial, is never ready. */
export function isUp({ ready, witness, trial, quorum }: NodeStatus): boolean {
  return witness || trial ? quorum : ready;
}

/** The planned changes in the life of this daemon: its start, its reloads, its stop, and its way into and out of the cluster. */
export class OwnPlans {
  readonly #startedAtMs: number;
  #hasStarted: boolean;
  #wasMember = false;
  #isStopping = false;
  #reloadedAtMs = Number.NEGATIVE_INFINITY;

  constructor(startedAtMs: number, followsCrash = false) {
    this.#hasStarted = followsCrash;
    this.#startedAtMs = startedAtMs;
  }

  noteStop(): void {
    this.#isStopping = true;
  }

  noteReload(nowMs: number): void {
    this.#reloadedAtMs = nowMs;
  }

  observe(status: NodeStatus, nowMs: number): void {
    const { node, members, health, quorum } = status;
    const isWell = health.protection !== 'unprotected' && health.planned === undefined;
    this.#hasStarted ||= isUp(status) && (isWell || nowMs - this.#startedAtMs >= firstProofMs);
    this.#wasMember ||= quorum && members.some(({ id }) => id === node);
  }

  current(isMember: boolean, nowMs: number): PlanKind[] {
    if (this.#isStopping) return isMember ? ['stop'] : ['stop', 'leave'];
    const plans: PlanKind[] = [];
    if (!this.#hasStarted) plans.push('start');
    if (!isMember) plans.push(this.#wasMember ? 'leave' : 'join');
    if (nowMs - this.#reloadedAtMs < briefMs) plans.push('reload');
    return plans;
  }
}
