import { RefusalError } from '../base/errors.ts';
import type { ActivityOptions } from '../base/options.ts';
import { pause, until } from '../base/tasks.ts';
import type { NodeContext } from '../cluster/log/node-context.ts';
import { heirs } from '../cluster/role/heirs.ts';
import type { ModePolicy } from '../cluster/role/modes/policy.ts';
import { latePacketsMs } from '../replication/relay/forwarding.ts';
import { probeMs } from '../replication/steering/peer-probes.ts';
import type { Steering } from '../replication/steering/steering.ts';
import type { FailoverHook } from './failover-hook.ts';
import type { MovingGroup, Preparation } from './preparation.ts';
import type { RouteAnnouncer } from './route-announcer.ts';

export interface DepartureOptions extends ActivityOptions {
  readonly node: string;
}

export interface DepartureDependencies extends NodeContext {
  readonly policy: ModePolicy;
  readonly groups: readonly MovingGroup[];
  readonly preparation: Pick<Preparation, 'run'>;
  /** null without a routing daemon. */
  readonly routes: RouteAnnouncer | null;
  readonly steering: () => Steering | null;
  readonly hook: FailoverHook | null;
  /** Whether a standby's kernel has changes that the log lacks. */
  readonly hasUnreported: () => boolean;
  /** Has the kernel's events delivered without delay. */
  readonly hurry: () => void;
}

const pollMs = 20;
/** Standbys announce within this time after a gap that they are ready again. */
const announceMs = 2_000;
/** systemd kills a daemon that needs 30 s to stop. */
const exitWaitMsMax = 20_000;
/** An older `take`, the successor's call that is under way, its `take`, and this node's `release`. */
const hookCallsMax = 4;

/** The order in which a node hands its traffic over, for a shutdown or a drain. */
export class Departure {
  #options: DepartureOptions;
  readonly #dependencies: DepartureDependencies;
  #undrains = 0;
  /** During a drain or a stop: the only members that should get the traffic. */
  #successors: readonly string[] | undefined;

  constructor(options: DepartureOptions, dependencies: DepartureDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  get isDrained(): boolean {
    return this.#dependencies.groups.some(({ state }) => state.isDrained);
  }

  reconfigure(activity: ActivityOptions): void {
    this.#options = { ...this.#options, ...activity };
  }

  /** Whether this firewall has the VIPs, and would keep them if its daemon crashed. */
  get keepsTrafficAlone(): boolean {
    const { groups, policy, consensus } = this.#dependencies;
    const isMaster = groups.some(({ activity }) => activity.mastering);
    return isMaster && policy.electsWithoutQuorum && !this.#isRouted && !consensus.isGuest;
  }

  /**
   * Waits only while another node could take over.
   *
   * @param successors default: all other members. With none, the node commits its last events, and leaves as if it had crashed.
   */
  async leave(successors?: readonly string[]): Promise<void> {
    const { groups, consensus, routes, hurry } = this.#dependencies;
    const { leaveMs, settleMs } = this.#options;
    if (successors?.length === 0) {
      hurry();
      return await this.#untilTwice(() => groups.every(isSettled), settleMs);
    }
    this.#successors = successors;
    this.#begin();
    if (consensus.isGuest) return this.#leaveWithoutStorage();
    await this.#until(() => !this.#isSuccessorComing, leaveMs);
    // The last firewall keeps the traffic, because only its kernel stays up to date.
    const handsOver = this.#isRouted && this.#hasSuccessor();
    if (handsOver) await this.#withdraw('exit');
    await this.#moveLeaseFirst(await this.#prepareSuccessors());
    this.#dispatch('yield');
    // A node that is about to become active waits too: no other node knows its new flows.
    const writes = (group: MovingGroup): boolean => group.isActive || isPromotionDue(group);
    const isAwaited = (): boolean => this.#hasSuccessor() || this.#isSuccessorComing;
    await this.#until(() => !groups.some(writes) || !isAwaited(), leaveMs);
    this.#dispatch('resign');
    await this.#until(() => !groups.some(({ isActive }) => isActive), settleMs);
    await this.#handLeadershipOver();
    // The others may not be ready for a moment after the activation.
    if (handsOver || this.#hasSuccessor()) await this.#awaitRelease(exitWaitMsMax);
    await routes?.settle();
  }

  /**
   * Resolves when other nodes carry the traffic. This one takes none until `undrain` or a restart.
   *
   * @param successors default: all other members
   * @throws {RefusalError} If no node could take over, or none did. Then nothing has changed.
   */
  async drain(successors?: readonly string[]): Promise<void> {
    this.#successors = successors;
    try {
      await this.#drain();
    } finally {
      this.#successors = undefined;
    }
  }

  async #drain(): Promise<void> {
    const { groups, consensus, routes, steering, policy } = this.#dependencies;
    const { leaveMs, settleMs } = this.#options;
    const undrains = this.#undrains;
    if (this.#isSuccessorComing) await this.#until(() => !this.#isSuccessorComing, leaveMs);
    // While leadership moves, no member has a quorum.
    const isElecting = (): boolean => !consensus.status().quorum && this.#hasSuccessor();
    if (isElecting()) await this.#until(() => !isElecting(), settleMs);
    const active = (): MovingGroup | undefined => groups.find(({ isActive }) => isActive);
    // Without a quorum, a new MASTER cannot become active.
    const isMaster = policy.movesVips && groups.some(({ activity }) => activity.mastering);
    const carries = active() !== undefined || isMaster || this.forwards;
    if (carries && !(consensus.status().quorum && this.#hasSuccessor())) {
      throw new RefusalError('not-ready', 'no other member in contact is ready to take over');
    }
    this.#begin();
    if (this.#isRouted && undrains === this.#undrains) await this.#withdraw('drain');
    if (steering()?.isOwner && undrains === this.#undrains) {
      this.undrain();
      throw new RefusalError('transfer-failed', 'no other firewall has taken the buckets in time');
    }
    await this.#moveLeaseFirst(await this.#prepareSuccessors());
    if (undrains !== this.#undrains) {
      throw new RefusalError('transfer-failed', 'the drain was taken back before it began');
    }
    this.#dispatch('drain');
    if (!(await this.#until(() => active() === undefined, leaveMs))) {
      const message = `no other node has taken over ${active()?.name} in time`;
      this.undrain();
      throw new RefusalError('transfer-failed', message);
    }
    await this.#handLeadershipOver();
    if (!(await this.#awaitRelease(Number.POSITIVE_INFINITY))) {
      this.undrain();
      throw new RefusalError(
        'transfer-failed',
        'the failover manager has not moved the traffic away in time',
      );
    }
    this.#dispatch('drained');
    await routes?.settle();
  }

  /** Continues the drain of an earlier run. Call it before the node starts. */
  startDrained(): void {
    this.#dispatch('drain');
    this.#dependencies.steering()?.withdraw('drain');
    this.#dependencies.routes?.startDrained();
  }

  undrain(): void {
    this.#undrains += 1;
    this.#dispatch('undrain');
    this.#dependencies.routes?.undrain();
    this.#dependencies.steering()?.undrain();
  }

  /** Routers or the other firewalls send traffic here, also if this node is a standby. */
  get forwards(): boolean {
    const { routes, steering } = this.#dependencies;
    return routes?.attractsTraffic === true || steering()?.isOwner === true;
  }

  get #isRouted(): boolean {
    const { routes, steering, hook } = this.#dependencies;
    return (routes ?? steering() ?? hook) !== null;
  }

  /** Until another failover manager has moved the traffic, this node forwards it as a standby. */
  async #awaitRelease(waitMsMax: number): Promise<boolean> {
    const { hook, clock, hasUnreported } = this.#dependencies;
    if (hook === null) return true;
    const { leaveMs } = this.#options;
    const endMs = clock.nowMs() + Math.min(waitMsMax, leaveMs + hookCallsMax * hook.timeoutMs);
    for (let movedAtMs = clock.nowMs(); hook.carries; await pause(clock, pollMs)) {
      if (hook.isMoving) movedAtMs = clock.nowMs();
      if (clock.nowMs() >= Math.min(endMs, movedAtMs + leaveMs)) return false;
    }
    await pause(clock, latePacketsMs);
    await this.#until(() => !hasUnreported(), this.#options.settleMs);
    return true;
  }

  #withdraw(reason: 'drain' | 'exit'): Promise<unknown> {
    return Promise.all([this.#dependencies.routes?.withdraw(reason), this.#giveBuckets(reason)]);
  }

  async #giveBuckets(reason: 'drain' | 'exit'): Promise<void> {
    const { steering, clock, hasUnreported } = this.#dependencies;
    const { leaveMs, settleMs } = this.#options;
    steering()?.withdraw(reason);
    if (!steering()?.isOwner || !(await this.#until(() => !steering()?.isOwner, leaveMs))) return;
    // A firewall that is cut off from the log gets the map with the next hello.
    await pause(clock, 2 * probeMs);
    await this.#until(() => !hasUnreported(), settleMs);
  }

  #begin(): void {
    this.#dispatch('depart');
    this.#dependencies.hurry();
  }

  #dispatch(kind: 'depart' | 'drain' | 'drained' | 'undrain' | 'yield' | 'resign'): void {
    for (const group of this.#dependencies.groups) group.dispatch({ kind });
  }

  #until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    return until(this.#dependencies.clock, condition, { timeoutMs });
  }

  /** No standby is ready while this node's kernel is being written to the log, but one will be soon. */
  get #isSuccessorComing(): boolean {
    const { consensus, clock, groups } = this.#dependencies;
    const hasGap = (group: MovingGroup): boolean => {
      const isRecent = clock.nowMs() - group.state.gapClosedAtMs < announceMs;
      return group.isActive && (group.gap !== 0 || isRecent || isPromotionDue(group));
    };
    if (!consensus.status().quorum || !groups.some(hasGap)) return false;
    return this.#others('synced').length > 0 && !this.#hasSuccessor();
  }

  /**
   * VRRP may choose any ready node, so all that are wanted prepare, and only the others step back.
   *
   * @returns whether one is prepared for each group that is active here
   */
  async #prepareSuccessors(): Promise<boolean> {
    const { groups, logger } = this.#dependencies;
    if (!this.#hasSuccessor()) return false;
    for (const { name, isActive } of groups) {
      if (!isActive || (await this.#prepare(name))) continue;
      logger.warn({ group: name }, 'No other member was ready to take over in time');
      return false;
    }
    return true;
  }

  /** The request may be lost with a leader. */
  async #prepare(group: string): Promise<boolean> {
    const { preparation, clock } = this.#dependencies;
    const deadlineMs = clock.nowMs() + this.#options.prepareMs;
    while (this.#hasSuccessor() && clock.nowMs() < deadlineMs) {
      const prepared = await preparation.run(group, this.#others('ready')).catch(() => null);
      if (prepared !== null) return prepared.length > 0;
      await pause(clock, this.#options.retryMs);
    }
    return false;
  }

  /** Where only the leader may have the VIPs, the next leader must be eligible before this one is not. Without VRRP, nothing else makes another node active. */
  async #moveLeaseFirst(isPrepared: boolean): Promise<void> {
    const { policy, groups, clock, consensus } = this.#dependencies;
    const { settleMs, leaveMs, handoverGraceMs } = this.#options;
    if (!policy.needsLease && (policy.movesVips || !this.#isRouted)) return;
    // The next leader activates within milliseconds, and later batches are refused.
    if (isPrepared) await this.#untilTwice(() => groups.every(isSettled), settleMs);
    // One transfer may fail on a busy machine.
    for (const deadlineMs = clock.nowMs() + leaveMs; ; await pause(clock, pollMs)) {
      await this.#handLeadershipOver();
      const isDone = consensus.status().role !== 'leader' || !this.#hasSuccessor();
      if (isDone || clock.nowMs() >= deadlineMs) break;
    }
    await pause(clock, handoverGraceMs);
  }

  /** To the best candidate that takes it, so that no election is needed. */
  async #handLeadershipOver(): Promise<void> {
    const { consensus, state, logger } = this.#dependencies;
    const all = heirs(consensus.status(), state, this.#options.node);
    const ready = all.filter((id) => state.member(id)?.ready && this.#isWanted(id));
    for (const to of ready.length > 0 ? ready : all) {
      if (consensus.status().role !== 'leader') return;
      await consensus
        .transferLeadership(to)
        .catch((err) => logger.warn({ err, to }, 'Could not transfer leadership'));
    }
  }

  /** Two polls in a row, because the first may precede events that wait in the kernel's socket. */
  async #untilTwice(condition: () => boolean, timeoutMs: number): Promise<void> {
    const { clock } = this.#dependencies;
    const deadlineMs = clock.nowMs() + timeoutMs;
    for (let polls = 0; polls < 2 && clock.nowMs() < deadlineMs; ) {
      await pause(clock, pollMs);
      polls = condition() ? polls + 1 : 0;
    }
  }

  /** This node applies nothing, so it never sees the next activation. It waits until VRRP has moved and the leader has its batches. */
  async #leaveWithoutStorage(): Promise<void> {
    if (this.#others('ready').length === 0) return;
    const moved = this.#withdraw('exit');
    const carries = (group: MovingGroup): boolean =>
      group.isActive && (group.activity.state === 'MASTER' || !isSettled(group));
    await this.#untilTwice(() => !this.#dependencies.groups.some(carries), this.#options.leaveMs);
    await moved;
  }

  /** A missing leader does not count against it: there is none whenever leadership moves. */
  #hasSuccessor(): boolean {
    const { quorum, members } = this.#dependencies.consensus.status();
    const voters = members.filter(({ role }) => role !== 'learner');
    const canElect = 2 * voters.filter(({ reachable }) => reachable).length > voters.length;
    return (quorum || canElect) && this.#others('ready').length > 0;
  }

  /** The reachable members that VRRP or the routers could choose, and that are ready, or have been in sync. */
  #others(quality: 'ready' | 'synced'): readonly string[] {
    const { consensus, state, policy } = this.#dependencies;
    if (!policy.movesVips && !this.#isRouted) return [];
    const { members } = consensus.status();
    const ids = members.flatMap(({ id, reachable }) => (reachable ? id : []));
    return ids.filter((id) => this.#isWanted(id) && state.member(id)?.[quality]);
  }

  #isWanted(successor: string): boolean {
    return this.#successors?.includes(successor) ?? successor !== this.#options.node;
  }
}

function isPromotionDue({ state: { role } }: MovingGroup): boolean {
  return role.name === 'claiming' || role.name === 'promoting';
}

function isSettled({ parts }: MovingGroup): boolean {
  return parts.capture.oldestUncommittedMs === 0;
}
