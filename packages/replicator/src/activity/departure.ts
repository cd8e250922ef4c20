import { RefusalError } from '../errors.ts';
import type { ActivityOptions, VrrpMode } from '../options.ts';
import type { Clock, Consensus, Kernel, Logger } from '../ports.ts';
import type { ClusterState } from '../state/cluster-state.ts';
import { pause, until } from '../until.ts';
import { handLeadershipOver } from './heirs.ts';
import type { Preparation } from './preparation.ts';

export interface DepartureOptions
  extends Pick<
    ActivityOptions,
    'leaveMs' | 'prepareMs' | 'retryMs' | 'settleMs' | 'handoverGraceMs'
  > {
  readonly node: string;
  readonly vrrpMode: VrrpMode | null;
}

/** What a departure needs of a traffic group. */
interface DepartingGroup {
  readonly name: string;
  readonly isActive: boolean;
  readonly parts: {
    readonly activation: {
      /** VRRP says MASTER. */
      readonly isMaster: boolean;
      readonly isPromotionDue: boolean;
      setDeparting(isDeparting: boolean): void;
    };
    /** 0: everything that was captured is applied, or where nothing can be applied any more, in the leader's log. */
    readonly capture: { readonly oldestUncommittedMs: number };
    readonly gap: { readonly isRecent: boolean };
  };
  leave(hasSuccessor: () => boolean): Promise<void>;
  setDrained(isDrained: boolean): void;
}

export interface DepartureDependencies {
  readonly kernel: Pick<Kernel, 'hurry'>;
  readonly consensus: Consensus;
  readonly state: ClusterState;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly groups: readonly DepartingGroup[];
  readonly preparation: Pick<Preparation, 'run'>;
}

const pollMs = 20;

/**
 * How a node hands over what it carries, for good (rule V4) or for maintenance. In `strict` leadership goes first, since only a
 * leader may hold the address; in the other modes the address goes first.
 */
export class Departure {
  readonly #options: DepartureOptions;
  readonly #dependencies: DepartureDependencies;
  #undrains = 0;

  constructor(options: DepartureOptions, dependencies: DepartureDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Rule V4: nobody is waited for who could not take over. */
  async leave(): Promise<void> {
    const { groups, consensus } = this.#dependencies;
    this.#beginDeparting();
    if (consensus.isGuest) return this.#leaveAsGuest();
    if (this.#isSuccessorComing) await this.#untilSuccessor();
    await this.#strictLeadershipFirst(await this.#prepareSuccessors());
    const isWaitedFor = (): boolean => this.#hasSuccessor() || this.#isSuccessorComing;
    await Promise.all(groups.map((group) => group.leave(isWaitedFor)));
    await handLeadershipOver(this.#options.node, this.#dependencies);
  }

  /**
   * Carries nothing any more, until `undrain` or the end of the daemon; resolves when another node does.
   *
   * @throws {RefusalError} If nobody could take over, or nobody did; then nothing has changed.
   */
  async drain(): Promise<void> {
    const { groups, consensus } = this.#dependencies;
    const undrains = this.#undrains;
    if (this.#isSuccessorComing) await this.#untilSuccessor();
    const carries = groups.some(({ isActive }) => isActive);
    if (carries && !(consensus.status().quorum && this.#hasSuccessor())) {
      throw new RefusalError('not-ready', 'no other member in contact is ready to take over');
    }
    this.#beginDeparting();
    await this.#strictLeadershipFirst(await this.#prepareSuccessors());
    if (undrains !== this.#undrains) {
      throw new RefusalError('transfer-failed', 'the drain was taken back before it began');
    }
    for (const group of groups) group.setDrained(true);
    const stays = await this.#untilInactive();
    if (stays !== null) {
      this.undrain();
      throw new RefusalError('transfer-failed', `no other node has taken over ${stays} in time`);
    }
    await handLeadershipOver(this.#options.node, this.#dependencies);
    // Nothing is kept any more: an epoch that VRRP's mistake brings here later is given up with MASTER.
    for (const { parts } of groups) parts.activation.setDeparting(false);
  }

  undrain(): void {
    this.#undrains += 1;
    for (const group of this.#dependencies.groups) group.setDrained(false);
  }

  /** No standby is ready while this node's kernel is being written to the log, but one will be soon. */
  get #isSuccessorComing(): boolean {
    const { quorum, members } = this.#dependencies.consensus.status();
    const hasGap = ({ isActive, parts }: DepartingGroup): boolean =>
      isActive && (parts.gap.isRecent || parts.activation.isPromotionDue);
    const hasStandby = members.some(({ id, reachable }) => reachable && this.#isStandby(id));
    return quorum && hasStandby && this.#dependencies.groups.some(hasGap) && !this.#hasSuccessor();
  }

  async #untilSuccessor(): Promise<void> {
    const timeoutMs = this.#options.leaveMs;
    await until(this.#dependencies.clock, () => !this.#isSuccessorComing, { timeoutMs });
  }

  #isStandby(id: string): boolean {
    const { node, vrrpMode } = this.#options;
    return vrrpMode !== null && id !== node && this.#dependencies.state.member(id)?.level === true;
  }

  /** From the first step on nothing that VRRP says ends capture, before another node is active. */
  #beginDeparting(): void {
    const { kernel, groups } = this.#dependencies;
    for (const { parts } of groups) parts.activation.setDeparting(true);
    kernel.hurry();
  }

  /**
   * Whoever gets the addresses has the flows by then. It may be any of them, so that nobody steps back.
   *
   * @returns whether any of them is prepared for everything that this node carries
   */
  async #prepareSuccessors(): Promise<boolean> {
    const { groups, logger } = this.#dependencies;
    let isPrepared = this.#hasSuccessor();
    for (const { name, isActive } of groups) {
      if (!isActive || !isPrepared) continue;
      isPrepared = await this.#prepare(name);
      if (!isPrepared)
        logger.warn({ group: name }, 'no other member could prepare to take over in time');
    }
    return isPrepared;
  }

  /** The question may be lost with a leader. @returns whether any successor is prepared for the group */
  async #prepare(group: string): Promise<boolean> {
    const { preparation, clock } = this.#dependencies;
    const deadlineMs = clock.nowMs() + this.#options.prepareMs;
    while (this.#hasSuccessor() && clock.nowMs() < deadlineMs) {
      const prepared = await preparation.run(group, this.#successors()).catch(() => null);
      if (prepared !== null) return prepared.length > 0;
      await pause(clock, this.#options.retryMs);
    }
    return false;
  }

  /** The new leader is to be eligible before the old one is not (rule V8). */
  async #strictLeadershipFirst(isPrepared: boolean): Promise<void> {
    if (this.#options.vrrpMode !== 'strict') return;
    if (isPrepared) await this.#untilSettled();
    await this.#untilNoLeader();
    await pause(this.#dependencies.clock, this.#options.handoverGraceMs);
  }

  /** A single transfer may fail on a busy machine, and a leader that gave the addresses up would leave them with nobody. */
  async #untilNoLeader(): Promise<void> {
    const { clock, consensus } = this.#dependencies;
    const { node, leaveMs } = this.#options;
    const deadlineMs = clock.nowMs() + leaveMs;
    for (;;) {
      await handLeadershipOver(node, this.#dependencies);
      const isDone = consensus.status().role !== 'leader' || !this.#hasSuccessor();
      if (isDone || clock.nowMs() >= deadlineMs) return;
      await pause(clock, pollMs);
    }
  }

  /**
   * In `strict` the next leader has the address, and the epoch, a few milliseconds after it leads: what was captured and is not in
   * the log by then comes too late.
   */
  #untilSettled(): Promise<void> {
    const isSettled = ({ parts }: DepartingGroup): boolean =>
      parts.capture.oldestUncommittedMs === 0;
    return this.#untilSeenTwice(({ groups }) => groups.every(isSettled), this.#options.settleMs);
  }

  /** Two looks in a row: the first one may come before what waits in the kernel's socket. Gives up after `timeoutMs`. */
  async #untilSeenTwice(
    isDone: (dependencies: DepartureDependencies) => boolean,
    timeoutMs: number,
  ): Promise<void> {
    const { clock } = this.#dependencies;
    const deadlineMs = clock.nowMs() + timeoutMs;
    for (let looks = 0; looks < 2 && clock.nowMs() < deadlineMs; ) {
      await pause(clock, pollMs);
      looks = isDone(this.#dependencies) ? looks + 1 : 0;
    }
  }

  /**
   * Without storage nothing is applied here, so that it is not told who is active: what VRRP has taken away is another node's, and
   * what was captured until then is handed to the leader.
   */
  async #leaveAsGuest(): Promise<void> {
    if (this.#successors().length === 0) return;
    const carries = ({ isActive, parts }: DepartingGroup): boolean =>
      isActive && (parts.activation.isMaster || parts.capture.oldestUncommittedMs > 0);
    await this.#untilSeenTwice(({ groups }) => !groups.some(carries), this.#options.leaveMs);
  }

  /** Whether there is a leader does not count: there is none whenever leadership moves, as it does soon after each activation (rule A5). */
  #hasSuccessor(): boolean {
    const { quorum, members } = this.#dependencies.consensus.status();
    const voters = members.filter(({ role }) => role !== 'learner');
    const canElect = 2 * voters.filter(({ reachable }) => reachable).length > voters.length;
    return (quorum || canElect) && this.#successors().length > 0;
  }

  /** Other members that are ready and in contact, if VRRP can be made to choose one. */
  #successors(): readonly string[] {
    const { consensus, state } = this.#dependencies;
    const { node, vrrpMode } = this.#options;
    if (vrrpMode === null) return [];
    return consensus
      .status()
      .members.filter(({ id, reachable }) => id !== node && reachable && state.member(id)?.ready)
      .map(({ id }) => id);
  }

  /** @returns the name of a group that is still active here when the time is over, else null */
  async #untilInactive(): Promise<string | null> {
    const { groups, clock } = this.#dependencies;
    const active = () => groups.find(({ isActive }) => isActive)?.name ?? null;
    await until(clock, () => active() === null, { timeoutMs: this.#options.leaveMs });
    return active();
  }
}
