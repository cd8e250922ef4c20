import { RefusalError } from '../base/errors.ts';
import type { VrrpMode } from '../base/options.ts';
import { pause, until } from '../base/tasks.ts';
import { listText } from '../base/wording.ts';
import { proposeRequest } from '../cluster/calls/propose-request.ts';
import { requireQuorum } from '../cluster/calls/quorum.ts';
import { isWitness } from '../cluster/log/cluster-state.ts';
import { CommandKind } from '../cluster/log/command.ts';
import { policyOf } from '../cluster/role/modes/policies.ts';
import type { Report } from '../health/report.ts';
import type { NodeStatus } from '../views/status.ts';
import { activeNodeOf, type MovingNode } from './moving-node.ts';

export interface SwitchoverOptions {
  /** VRRP's mode, or null without VRRP. */
  readonly vrrpMode: VrrpMode | null;
  /** How long a transfer may take before it is called failed. */
  readonly transferTimeoutMs: number;
}

interface Reports {
  /** The member's last health report. */
  reportOf(member: string): Report | null;
}

/** A member whose kernel is in sync has said within this time that it is ready; one that has not is drained, or ails. */
const readyMsMax = 2_000;
/** Between two attempts to move leadership. */
const transferRetryMs = 200;
/** Members step back for at least 3 s after each handover. */
const pinRenewalMs = 1_000;
/** How long a firewall may need after a move until it can take the traffic back. */
const returnMs = 30_000;

/** A planned move of traffic and leadership to a member that is ready for them. */
export class Switchover {
  readonly #options: SwitchoverOptions;
  readonly #node: MovingNode;
  readonly #board: Reports;

  constructor(options: SwitchoverOptions, node: MovingNode, board: Reports) {
    this.#board = board;
    this.#options = options;
    this.#node = node;
  }

  /**
   * Resolves when `target` is active for these traffic groups.
   *
   * @throws {RefusalError} If it cannot carry the traffic, or did not become active in time.
   */
  async run(target: string, groups: readonly string[], catchUpMsMax?: number): Promise<void> {
    await this.requireTarget(target, catchUpMsMax);
    await this.#move(groups, target, true);
    for (const name of groups) await this.#requireKept(name, target);
  }

  /** Repeats a move while its target, which has just given the traffic away, is not ready. */
  async whenReady<T>(move: () => Promise<T>): Promise<T> {
    const { clock } = this.#node.dependencies;
    for (const deadlineMs = clock.nowMs() + returnMs; ; await pause(clock, transferRetryMs)) {
      try {
        return await move();
      } catch (error) {
        const isEarly = error instanceof RefusalError && error.code === 'not-ready';
        if (!isEarly || clock.nowMs() > deadlineMs) throw error;
      }
    }
  }

  /** For a short stay: leadership moves only if the traffic follows it. Resolves when `target` has activated. */
  async moveTraffic(target: string, group: string): Promise<void> {
    const { followsLeader } = policyOf(this.#options.vrrpMode);
    await this.requireTarget(target, 0);
    await this.#move([group], target, followsLeader);
  }

  /** Keeps the other members stepped back while `target` is active. @returns how to stop renewing that */
  pin(target: string, group: string): () => Promise<void> {
    const { clock } = this.#node.dependencies;
    let isReleased = false;
    const renew = async (): Promise<void> => {
      while (!isReleased && this.#isActive(group, target)) {
        await this.#handOver(group, target);
        // A member that has activated just before this handover must not step back for it.
        const active = this.#activeOf(group);
        if (active !== null && active !== target) await this.#handOver(group, active);
        await until(clock, () => isReleased, { timeoutMs: pinRenewalMs });
      }
    };
    const renewing = renew().catch(() => 'without the log, the priorities decide');
    return async () => {
      isReleased = true;
      await renewing;
    };
  }

  /** Whether the VIPs stay on `target` only with a `pin`. */
  mayBePreempted(target: string, group: string, status: NodeStatus): boolean {
    const { followsLeader } = policyOf(this.#options.vrrpMode);
    return !followsLeader && this.#rivalsOf(target, group, status).length > 0;
  }

  /**
   * @param catchUpMsMax how long to wait for a target whose kernel is not in sync yet
   * @throws {RefusalError} If a move to `target` could not begin now.
   */
  async requireTarget(
    target: string,
    catchUpMsMax = this.#options.transferTimeoutMs,
  ): Promise<void> {
    this.requireMember(target);
    await requireQuorum(this.#node, 'this node has no quorum');
    await this.#requireReady(target, catchUpMsMax);
  }

  /** With the reason that the member reports; null if it reports none. */
  notReadyText(member: string): string | null {
    const reason = this.#board.reportOf(member)?.notReadyReason;
    return reason ? `${member} is not ready: ${reason}` : null;
  }

  /** Why the last move to that member has failed, as a sentence; null if it has no bar. */
  failedMoveOf(member: string): string | null {
    const report = this.#board.reportOf(member);
    if (report?.notReady?.reason === 'move-failed') return `${this.notReadyText(member)}.`;
    return report?.problems.find(({ code }) => code === 'move-failed')?.message ?? null;
  }

  /** @throws {RefusalError} If VRRP would take the VIPs from `target` again, as soon as the others have stopped stepping back. */
  requireLasting(target: string, group: string | null, status: NodeStatus): void {
    for (const { name } of status.groups.filter(({ name }) => (group ?? name) === name)) {
      const rivals = this.#rivalsOf(target, name, status);
      if (rivals.length === 0) continue;
      const names = listText(rivals);
      throw new RefusalError(
        'transfer-failed',
        `the VIPs would not stay on ${target}, because the VRRP priority is higher on ${names}; nothing was moved. Run \`raftwall drain\` on ${names}, or give the firewalls equal priorities`,
      );
    }
  }

  /** The ready members with a higher VRRP priority. */
  #rivalsOf(target: string, group: string, { members }: NodeStatus): readonly string[] {
    const { followsLeader } = policyOf(this.#options.vrrpMode);
    const own = members.find(({ id }) => id === target)?.vrrpPriorities?.[group];
    if (!own?.current) return [];
    const priority = own.current + (followsLeader ? own.weight : 0);
    return members
      .filter(
        ({ ready, vrrpPriorities }) => ready && (vrrpPriorities?.[group]?.current ?? 0) > priority,
      )
      .map(({ id }) => id);
  }

  requireMember(target: string): void {
    const { members } = this.#node.parts.consensus.status();
    if (members.some(({ id }) => id === target)) return;
    const known = members.map(({ id }) => id).join(', ');
    throw new RefusalError('unknown-member', `${target} is not a member; the members are ${known}`);
  }

  /** What a member has just become, it may not have said in the log yet. */
  async #requireReady(target: string, catchUpMsMax: number): Promise<void> {
    const { state, clock } = this.#node.dependencies;
    const refusal = (message: string) => new RefusalError('not-ready', message);
    if (isWitness(state.member(target))) {
      throw refusal(`${target} is a witness, which carries no traffic`);
    }
    const hasSynced = (): boolean => state.member(target)?.synced === true;
    if (!(await until(clock, hasSynced, { timeoutMs: catchUpMsMax }))) {
      throw refusal(
        this.notReadyText(target) ??
          `the kernel of ${target} is not in sync with the table yet, or it is drained`,
      );
    }
    const isReady = (): boolean => state.member(target)?.ready === true;
    if (!(await until(clock, isReady, { timeoutMs: Math.min(catchUpMsMax, readyMsMax) }))) {
      throw refusal(
        this.notReadyText(target) ?? `${target} is not ready; raftwall status shows the reason`,
      );
    }
  }

  /** Who has authority moves first: VRRP in `follow`, leadership in the other modes. */
  async #move(groups: readonly string[], target: string, movesLeader: boolean): Promise<void> {
    const { followsLeader } = policyOf(this.#options.vrrpMode);
    const sinceIndex = this.#node.dependencies.state.activations.decided.at(-1)?.index ?? 0;
    for (const name of groups) {
      if (!this.#isActive(name, target)) await this.#prepare(name, target);
      if (!followsLeader) await this.#untilActivated(name, target, sinceIndex);
    }
    // With several groups, leadership is where the first one is.
    if (movesLeader && groups[0] === this.#node.options.groups[0]!.name)
      await this.#moveLeadership(target);
    // Without VRRP too: the new leader activates a moment after its election.
    for (const name of groups) await this.#untilActivated(name, target, sinceIndex);
  }

  #activeOf(group: string): string | null {
    return activeNodeOf(this.#node, group);
  }

  #isActive(group: string, node: string): boolean {
    return this.#activeOf(group) === node;
  }

  /**
   * First everybody but the active node does its part. Then the word is given: in `follow` the active node steps back too, in `lead`
   * nobody waits to see whether the new leadership lasts.
   */
  async #prepare(group: string, target: string): Promise<void> {
    const { preparation } = this.#node.parts;
    const prepared = await preparation.run(group, [target]);
    if (!prepared.includes(target)) {
      const message = `the kernel of ${target} did not catch up in time; nothing was moved`;
      throw new RefusalError('not-ready', message);
    }
    await this.#handOver(group, target);
  }

  async #handOver(group: string, target: string): Promise<void> {
    const { consensus } = this.#node.parts;
    const { clock } = this.#node.dependencies;
    await proposeRequest({ kind: CommandKind.handover, group, target }, { consensus, clock });
  }

  /** The log also shows an activation that was over between two polls. */
  #untilActivated(group: string, target: string, sinceIndex: number): Promise<void> {
    const { state } = this.#node.dependencies;
    const hasActivated = (): boolean =>
      state.activations.decided.some(
        (it) =>
          it.index > sinceIndex &&
          it.group === group &&
          it.node === target &&
          it.refusedReason === null,
      );
    const why =
      this.#options.vrrpMode === null
        ? 'see its log'
        : 'keepalived is not running there, or has nopreempt, so that a weight cannot move the VIPs';
    const failure = `${target} did not become the active node: ${why}`;
    return this.#until(() => this.#isActive(group, target) || hasActivated(), failure);
  }

  #requireKept(group: string, target: string): Promise<void> {
    const failure = `${target} became the active node, but did not keep the traffic; \`raftwall failovers\` shows the cause`;
    return this.#until(() => this.#isActive(group, target), failure);
  }

  async #moveLeadership(target: string): Promise<void> {
    const { consensus } = this.#node.parts;
    if (consensus.status().leader === target) return;
    await this.#tryTransfer(target);
    await this.#until(() => consensus.status().leader === target, 'the leader did not change');
  }

  /** One attempt is given up within two election timeouts: on a busy machine, or while leadership moves by itself, the next one goes through. */
  async #tryTransfer(target: string): Promise<void> {
    const { clock } = this.#node.dependencies;
    const { consensus } = this.#node.parts;
    const deadlineMs = clock.nowMs() + this.#options.transferTimeoutMs;
    for (;;) {
      try {
        return await consensus.transferLeadership(target);
      } catch (cause) {
        const { message } = cause as Error;
        if (clock.nowMs() > deadlineMs) {
          throw new RefusalError('transfer-failed', `the leader did not change: ${message}`);
        }
      }
      await pause(clock, transferRetryMs);
    }
  }

  async #until(done: () => boolean, failure: string): Promise<void> {
    const { transferTimeoutMs: timeoutMs } = this.#options;
    const isDone = await until(this.#node.dependencies.clock, done, { timeoutMs });
    if (!isDone) throw new RefusalError('transfer-failed', failure);
  }
}

export function unknownGroup(name: string, groups: readonly { readonly name: string }[]): Error {
  const known = groups.map((group) => group.name).join(', ');
  return new RefusalError(
    'unknown-group',
    `${name} is not a traffic group; the groups are ${known}`,
  );
}
