import { RefusalError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import { throughLog } from '../../cluster/calls/quorum.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { DrillMove, DrillReport, DrillRequest } from '../../views/admin-port.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { MovingNode } from '../moving-node.ts';
import type { MoveSupervisor } from '../supervisor/move-supervisor.ts';
import type { PlannedMoves } from '../supervisor/planned-moves.ts';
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
  readonly supervisor: MoveSupervisor;
  readonly moves: Pick<PlannedMoves, 'requireNoWorse' | 'clearFailure'>;
}

interface Plan {
  readonly group: string;
  /** Where the probe goes. */
  readonly address: string | null;
  readonly target: string;
  readonly returns: boolean;
  /** Sessions suffer on the target, so nothing waits for the probe any longer. */
  mustReturn: boolean;
}

/** The traffic is on the target. */
interface Visit {
  readonly there: DrillMove;
  /** Until then, a firewall with a higher priority leaves it there. */
  readonly release: () => Promise<void>;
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
  #isRunning = false;

  constructor(node: MovingNode, dependencies: DrillDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** @throws {RefusalError} If it cannot begin, or the first move failed. */
  async run({ returns, isForced = false, ...request }: DrillRequest): Promise<DrillReport> {
    const { groups } = this.#node.options;
    const { status, switchover, moves } = this.#dependencies;
    const group = request.group ?? groups[0]!.name;
    const addresses = groups.find(({ name }) => name === group)?.virtualAddresses;
    if (addresses === undefined) throw unknownGroup(group, groups);
    if (this.#isRunning) throw new RefusalError('busy', 'a drill is already running');
    const target = request.target ?? this.#anyReady();
    this.#requireActive(group, target);
    if (!returns) switchover.requireLasting(target, group, status());
    this.#isRunning = true;
    try {
      if (!isForced) await moves.requireNoWorse(target, [group]);
      await moves.clearFailure(target);
      await switchover.requireTarget(target);
      const address = addresses[0] ?? null;
      return await this.#perform({ group, address, target, returns, mustReturn: false });
    } finally {
      this.#isRunning = false;
    }
  }

  async #perform(plan: Plan): Promise<DrillReport> {
    const { group, target } = plan;
    const { supervisor, switchover } = this.#dependencies;
    const { node } = this.#node.options;
    let visit: Promise<Visit> | undefined;
    let back: DrillMove | undefined;
    const guarded = await supervisor.begin(
      { id: this.#node.newId(), kind: 'drill', groups: [group], targets: [target] },
      {
        isAlways: plan.returns,
        onJudged: async (mustReturn) => {
          plan.mustReturn = mustReturn;
          await visit?.then(
            ({ release }) => release(),
            () => 'is thrown below',
          );
        },
        run: async () => {
          const moveBack = (): Promise<void> => throughLog(switchover.run(node, group, 0));
          // The wait for this node's readiness is no part of the move.
          back = await switchover.whenReady(() => this.#timed(plan, target, node, moveBack));
        },
      },
    );
    visit = this.#visit(plan);
    visit.catch(guarded.cancel);
    const { traffic, hasReturned, returnError } = await guarded.outcome;
    const { there } = await visit;
    const stays = !plan.returns && traffic?.result !== 'failed';
    // Leadership follows now. So does the traffic, if it had returned for sessions that turned out to be idle.
    if (stays) await switchover.runWhenReady(target, group);
    const remarks = [
      returnError && `${group} was not moved back: ${returnError}`,
      plan.mustReturn ? null : remarkOn(there),
      back && untimedRemark(back),
    ];
    return {
      group,
      virtualAddress: plan.address,
      moves: stays || back === undefined ? [there] : [there, back],
      returned: hasReturned && !stays,
      remark: remarks.filter(Boolean).join('; ') || null,
      ...(traffic && { traffic }),
    };
  }

  async #visit(plan: Plan): Promise<Visit> {
    const { group, target } = plan;
    const { switchover, status } = this.#dependencies;
    // The choice of sessions has taken some seconds.
    this.#requireActive(group, target);
    const needsPin = plan.returns && switchover.mayBePreempted(target, group, status());
    let release = async (): Promise<void> => undefined;
    const there = await this.#timed(plan, this.#node.options.node, target, async () => {
      await throughLog(switchover.moveTraffic(target, group));
      if (needsPin) release = switchover.pin(target, group);
    });
    return { there, release };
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
