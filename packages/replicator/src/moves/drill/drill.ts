import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import { throughLog } from '../../cluster/calls/quorum.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { DrillMove, DrillReport, DrillRequest } from '../../views/admin-port.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { MovingNode } from '../moving-node.ts';
import type { Carrier } from '../runner/carriers.ts';
import type { MoveRunner } from '../runner/move-runner.ts';
import { trafficOf } from '../runner/moves.ts';
import { type Switchover, unknownGroup } from '../switchover.ts';
import { MoveWatch } from './move-watch.ts';

/** Sends the packets of a synthetic flow to a virtual address, and hears the answers. */
export interface FlowProbe {
  /**
   * @param onAnswer Told of every answer, and whether the packet before it was sent while the address was this node's own.
   * @returns how to stop; null if this node cannot send there.
   */
  start(address: string, onAnswer: (isOwn: boolean) => void): (() => void) | null;
}

/** Where there is nothing to send with. */
export const noProbe: FlowProbe = { start: () => null };

export interface DrillDependencies {
  readonly probe: FlowProbe;
  readonly status: () => NodeStatus;
  readonly switchover: Switchover;
  readonly runner: MoveRunner;
}

interface Plan {
  readonly group: string;
  /** Where the probe goes. */
  readonly address: string | null;
  readonly target: string;
  readonly returns: boolean;
  /** Sessions suffer on the target, so nothing waits for the probe any longer. */
  mustReturn: boolean;
  /** The times of the last try. */
  there?: DrillMove;
  back?: DrillMove | undefined;
}

const lookMs = 2;
/** Whoever has the address before the move answers within this time, if the rules let it. */
const firstAnswerMs = 500;
/** The first packet may come after the activation. */
const lastPacketMs = 3_000;

/** A planned move to a ready member and back (ADR 6). It runs on the active node, and is judged by the forwarded traffic. */
export class Drill {
  readonly #node: MovingNode;
  readonly #dependencies: DrillDependencies;

  constructor(node: MovingNode, dependencies: DrillDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** @throws {RefusalError} If it cannot begin, or the first move failed. */
  async run({ returns, isForced, waitMs, ...request }: DrillRequest): Promise<DrillReport> {
    const { groups, node } = this.#node.options;
    const { status, switchover, runner } = this.#dependencies;
    const group = request.group ?? groups[0]!.name;
    const addresses = groups.find(({ name }) => name === group)?.virtualAddresses;
    if (addresses === undefined) throw unknownGroup(group, groups);
    const target = request.target ?? this.#anyReady();
    this.#requireActive(group, target);
    if (!returns) switchover.requireLasting(target, group, status());
    const plan: Plan = { group, address: addresses[0] ?? null, target, returns, mustReturn: false };
    const move = {
      id: this.#node.newId(),
      origin: node,
      target,
      groups: [group],
      isForced,
      waitMs,
    };
    const {
      conclusion,
      hasReturned = false,
      returnError,
      refusal,
    } = await runner.run({ ...move, kind: 'drill', alwaysReturns: returns }, this.#carrier(plan));
    if (refusal?.code === 'elsewhere') this.#requireActive(group, target);
    if (refusal !== undefined) trafficOf({ refusal }, node);
    const { there, back } = plan;
    const remarks = [
      returnError && `${group} was not moved back: ${returnError}`,
      plan.mustReturn || !there ? null : remarkOn(there),
      back && untimedRemark(back),
    ];
    return {
      group,
      virtualAddress: plan.address,
      moves: [there ?? [], back ?? []].flat(),
      returned: hasReturned,
      remark: remarks.filter(Boolean).join('; ') || null,
      ...(conclusion && { traffic: conclusion.traffic }),
    };
  }

  #carrier(plan: Plan): Carrier {
    const { group, target, returns } = plan;
    const { switchover, status } = this.#dependencies;
    const { node } = this.#node.options;
    /** Until it is called, a firewall with a higher priority leaves the traffic on the target. */
    let release = async (): Promise<void> => undefined;
    return {
      go: async () => {
        const needsPin = returns && switchover.mayBePreempted(target, group, status());
        [plan.mustReturn, plan.back] = [false, undefined];
        plan.there = await this.#timed(plan, node, target, async () => {
          await throughLog(
            returns ? switchover.moveTraffic(target, group) : switchover.run(target, [group], 0),
          );
          if (needsPin) release = switchover.pin(target, group);
        });
      },
      back: async (_plan, _target, isUrgent) => {
        plan.mustReturn = isUrgent;
        await release();
        const moveBack = (): Promise<void> => throughLog(switchover.run(node, [group], 0));
        // The wait for this node's readiness is no part of the move.
        plan.back = await switchover.whenReady(() => this.#timed(plan, target, node, moveBack));
      },
    };
  }

  async #timed(
    plan: Plan,
    from: string,
    to: string,
    move: () => Promise<void>,
  ): Promise<DrillMove> {
    const { group, address } = plan;
    const { clock } = this.#node.dependencies;
    const { probe } = this.#dependencies;
    const watch = new MoveWatch(to === this.#node.options.node);
    const stop =
      address === null
        ? null
        : probe.start(address, (isOwn) => watch.onAnswer(clock.nowMs(), isOwn));
    const skipsProbe = (): boolean => stop === null || plan.mustReturn;
    let looking = { look: (): void => undefined, stop: (): void => undefined };
    try {
      await this.#until(() => skipsProbe() || watch.isAnswered, firstAnswerMs);
      // A firewall with a higher priority takes the VIPs back without being asked. Such a move has no start.
      if (!watch.isHeard && !this.#hasMoved(group, to)) watch.begin(clock.nowMs());
      looking = this.#look(group, to, watch);
      await move();
      await this.#until(() => skipsProbe() || watch.isHeard, lastPacketMs);
      looking.look();
      return { from, to, ...watch.times() };
    } finally {
      stop?.();
      looking.stop();
    }
  }

  /** Looks again and again whether VRRP and the log say that it has moved. */
  #look(group: string, to: string, watch: MoveWatch): { look: () => void; stop: () => void } {
    const { clock } = this.#node.dependencies;
    let cancel: () => void = () => undefined;
    const look = (): void => {
      watch.onLook(clock.nowMs(), this.#isMaster(group), this.#activeOf(group) === to);
    };
    const again = (): void => {
      look();
      cancel = clock.setTimer(lookMs, again);
    };
    again();
    return { look, stop: () => cancel() };
  }

  #hasMoved(group: string, to: string): boolean {
    return (
      this.#activeOf(group) === to || (to === this.#node.options.node && this.#isMaster(group))
    );
  }

  #activeOf(group: string): string | null {
    return activeOf(this.#node.dependencies.state.group(group));
  }

  #isMaster(group: string): boolean {
    const local = this.#node.parts.firewall?.groups?.find(({ name }) => name === group);
    return local?.activity.state === 'MASTER';
  }

  #anyReady(): string {
    const { members } = this.#dependencies.status();
    const { node } = this.#node.options;
    const found = members.find(({ id, ready, reachable }) => id !== node && ready && reachable);
    if (found !== undefined) return found.id;
    // A drill is the way to test such a firewall again.
    const failed = members.find(
      ({ id }) => id !== node && this.#dependencies.switchover.failedMoveOf(id),
    );
    if (failed !== undefined) return failed.id;
    if (members.some(({ trial }) => trial))
      throw new RefusalError(
        'unsupported',
        'raftwall moves no traffic in a trial; run the drill after `raftwall trial accept`',
      );
    const reasons = members
      .filter(({ id, witness }) => id !== node && !witness)
      .flatMap(({ id }) => this.#dependencies.switchover.notReadyText(id) ?? []);
    const message = ['no other reachable member is ready to take over', ...reasons].join('; ');
    throw new RefusalError('not-ready', message);
  }

  #requireActive(group: string, target: string): void {
    const { node } = this.#node.options;
    const active = this.#activeOf(group);
    if (active !== node) {
      const whom = active === null ? 'no node is active' : `run the drill on ${active}`;
      throw new RefusalError(
        'not-active',
        `${node} does not carry ${this.#node.options.groups.length > 1 ? group : 'the traffic'}; ${whom}`,
      );
    }
    if (target === node) throw new RefusalError('transfer-failed', `${node} is already active`);
  }

  #until(isOver: () => boolean, timeoutMs: number): Promise<boolean> {
    return until(this.#node.dependencies.clock, isOver, { timeoutMs, lookMs });
  }
}

function remarkOn({ firstPacketMs }: DrillMove): string | null {
  if (firstPacketMs !== null) return null;
  return 'no probe packet was answered; the rules must reject UDP to the VIP, not drop it';
}

function untimedRemark({ to, takeoverMs }: DrillMove): string | null {
  if (takeoverMs !== null) return null;
  return `${to} took the traffic back by itself, so that move was not timed; VRRP does so for a firewall with a higher priority`;
}
