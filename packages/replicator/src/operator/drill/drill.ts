import { RefusalError } from '../../errors.ts';
import { activeOf } from '../../role/state.ts';
import { pause, until } from '../../tasks.ts';
import type { DrillMove, DrillReport, DrillRequest } from '../../views/admin-port.ts';
import type { NodeStatus } from '../../views/status.ts';
import { type Switchover, unknownGroup } from '../changes/switchover.ts';
import type { MoveState, TrafficWatch } from '../guard/session-watch.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import { throughLog } from '../member/quorum.ts';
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
  /** Absent where no kernel counts packets. */
  readonly watchTraffic?: ((target: string, group: string) => Promise<TrafficWatch>) | undefined;
}

interface Plan {
  readonly group: string;
  /** Where the probe goes. */
  readonly address: string | null;
  readonly target: string;
  readonly returns: boolean;
  readonly traffic: TrafficWatch | undefined;
  /** Sessions suffer on the target, so nothing waits for the probe any longer. */
  mustReturn: boolean;
}

const lookMs = 2;
/** Whoever has the address before the move answers within this time, if the rules let it. */
const firstAnswerMs = 500;
/** The first packet may come after the activation. */
const lastPacketMs = 3_000;
/** How long this node may need until it can take the traffic back. */
const returnMs = 30_000;
const retryMs = 200;

/** A planned move to a ready member and back (ADR 6). It runs on the active node, and is judged by the forwarded traffic. */
export class Drill {
  readonly #node: AdministeredNode;
  readonly #dependencies: DrillDependencies;
  #isRunning = false;

  constructor(node: AdministeredNode, dependencies: DrillDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** @throws {RefusalError} If it cannot begin, or the first move failed. */
  async run({ returns, ...request }: DrillRequest): Promise<DrillReport> {
    const { groups } = this.#node.options;
    const { status, switchover, watchTraffic } = this.#dependencies;
    const group = request.group ?? groups[0]!.name;
    const addresses = groups.find(({ name }) => name === group)?.virtualAddresses;
    if (addresses === undefined) throw unknownGroup(group, groups);
    if (this.#isRunning) throw new RefusalError('busy', 'a drill is already running');
    const target = request.target ?? this.#anyReady();
    this.#requireActive(group, target);
    if (!returns) switchover.requireLasting(target, group, status());
    this.#isRunning = true;
    let traffic: TrafficWatch | undefined;
    try {
      await switchover.requireTarget(target);
      traffic = await watchTraffic?.(target, group);
      // The choice of sessions has taken some seconds.
      this.#requireActive(group, target);
      const address = addresses[0] ?? null;
      return await this.#perform({ group, address, target, returns, traffic, mustReturn: false });
    } finally {
      await traffic?.close();
      this.#isRunning = false;
    }
  }

  async #perform(plan: Plan): Promise<DrillReport> {
    const { group, target } = plan;
    const there = await this.#visit(plan);
    const moves = [there];
    const remarks = [plan.mustReturn ? null : remarkOn(there)];
    if (plan.returns || plan.mustReturn) {
      try {
        const back = await this.#return(plan);
        moves.push(back);
        remarks.push(untimedRemark(back));
      } catch (error) {
        if (!(error instanceof RefusalError)) throw error;
        remarks.unshift(`${group} was not moved back: ${error.message}`);
      }
    }
    const hasReturned = moves.length > 1;
    const traffic = await plan.traffic?.conclude(hasReturned);
    const stays = !plan.returns && traffic?.result !== 'failed';
    // Leadership follows now. So does the traffic, if it had returned for sessions that turned out to be idle.
    if (stays) await this.#whenReady(() => this.#transfer(target, group));
    return {
      group,
      virtualAddress: plan.address,
      moves: stays ? [there] : moves,
      returned: hasReturned && !stays,
      remark: remarks.filter(Boolean).join('; ') || null,
      ...(traffic && { traffic }),
    };
  }

  /** Moves the traffic to the target, and keeps it there until it is judged. */
  async #visit(plan: Plan): Promise<DrillMove> {
    const { group, target, traffic } = plan;
    const { switchover, status } = this.#dependencies;
    let isPending = true;
    const state = (): MoveState => {
      if (this.#activeOf(group) === target) return 'moved';
      return isPending ? 'pending' : 'over';
    };
    const judged = traffic?.follow(state).then((mustReturn) => {
      plan.mustReturn = mustReturn;
    });
    const needsPin = plan.returns && switchover.mayBePreempted(target, group, status());
    let release: (() => Promise<void>) | undefined;
    try {
      return await this.#timed(plan, this.#node.options.node, target, async () => {
        await throughLog(switchover.moveTraffic(target, group));
        isPending = false;
        if (needsPin) release = switchover.pin(target, group);
      });
    } finally {
      isPending = false;
      await judged;
      await release?.();
    }
  }

  #return(plan: Plan): Promise<DrillMove> {
    const { node } = this.#node.options;
    return this.#whenReady(() =>
      this.#timed(plan, plan.target, node, () => this.#transfer(node, plan.group)),
    );
  }

  /** It does not wait for a target that is not ready, because that time is no part of the move. */
  #transfer(to: string, group: string): Promise<void> {
    return throughLog(this.#dependencies.switchover.run(to, group, 0));
  }

  async #whenReady<T>(move: () => Promise<T>): Promise<T> {
    const { clock } = this.#node.dependencies;
    for (const deadlineMs = clock.nowMs() + returnMs; ; await pause(clock, retryMs)) {
      try {
        return await move();
      } catch (error) {
        const isEarly = error instanceof RefusalError && error.code === 'not-ready';
        if (!isEarly || clock.nowMs() > deadlineMs) throw error;
      }
    }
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
