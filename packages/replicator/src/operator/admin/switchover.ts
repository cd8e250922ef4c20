import { RefusalError } from '../../errors.ts';
import { isWitness } from '../../log/cluster-state.ts';
import { CommandKind } from '../../log/command.ts';
import { proposeRequest } from '../../log/propose-request.ts';
import type { VrrpMode } from '../../options.ts';
import { policyOf } from '../../role/modes/policies.ts';
import { pause, until } from '../../tasks.ts';
import { listText } from '../health/summary.ts';
import type { NodeStatus } from '../views/status.ts';
import type { AdministeredNode } from './administered-node.ts';
import { unknownGroup } from './drill.ts';
import { requireQuorum } from './quorum.ts';

export interface SwitchoverOptions {
  /** VRRP's mode, or null without VRRP. */
  readonly vrrpMode: VrrpMode | null;
  /** How long a transfer may take before it is called failed. */
  readonly transferTimeoutMs: number;
}

/** A member whose kernel is level has said within this time that it is ready; one that has not is drained, or ails. */
const readyMsMax = 2_000;
/** Between two attempts to move leadership. */
const transferRetryMs = 200;

/** A planned move of traffic and leadership to a member that is ready for them. */
export class Switchover {
  readonly #options: SwitchoverOptions;
  readonly #node: AdministeredNode;
  /** Members prepare for one move at a time, and step back for one target. */
  #isRunning = false;
  /** Of those that wait for their target the last one counts. */
  #asked = 0;

  constructor(options: SwitchoverOptions, node: AdministeredNode) {
    this.#options = options;
    this.#node = node;
  }

  /**
   * Resolves when `target` is active, for one traffic group or, with null, for all.
   *
   * @param levelMsMax How long a target is waited for whose kernel is not level yet.
   * @throws {RefusalError} If it cannot carry the traffic, or did not become active in time.
   */
  async run(target: string, group: string | null, levelMsMax: number): Promise<void> {
    const { options } = this.#node;
    const groups = options.groups.filter(({ name }) => group === null || name === group);
    if (groups.length === 0) throw unknownGroup(group ?? '', options.groups);
    this.#requireMember(target);
    this.#requireIdle();
    this.#asked += 1;
    if (!this.#isReady(target)) await this.#wait(target, levelMsMax);
    this.#isRunning = true;
    try {
      await requireQuorum(this.#node, 'this node has no quorum');
      await this.#move(groups, target);
    } finally {
      this.#isRunning = false;
    }
  }

  /** @throws {RefusalError} If VRRP would take the VIPs from `target` again, as soon as the others have stopped stepping back. */
  requireLasting(target: string, group: string | null, { members, groups }: NodeStatus): void {
    const { followsLeader } = policyOf(this.#options.vrrpMode);
    for (const { name } of groups.filter(({ name }) => (group ?? name) === name)) {
      const own = members.find(({ id }) => id === target)?.vrrpPriorities?.[name];
      if (!own?.current) continue;
      const priority = own.current + (followsLeader ? own.weight : 0);
      const rivals = members.filter(
        ({ ready, vrrpPriorities }) => ready && (vrrpPriorities?.[name]?.current ?? 0) > priority,
      );
      if (rivals.length === 0) continue;
      const names = listText(rivals.map(({ id }) => id));
      throw new RefusalError(
        'transfer-failed',
        `the VIPs would not stay on ${target}, because the VRRP priority is higher on ${names}; nothing was moved. Run \`raftwall drain\` on ${names}, or give the firewalls equal priorities`,
      );
    }
  }

  /** Before a member is removed. Afterwards it could not hand its flows over, so it would keep the VIPs. */
  async relieve(member: string, { members, groups }: NodeStatus): Promise<void> {
    if (policyOf(this.#options.vrrpMode).followsLeader) return;
    if (!members.some(({ id, reachable }) => id === member && reachable)) return;
    for (const { name } of groups.filter(({ active }) => active === member)) {
      const target = members.find(
        ({ id, ready, vrrpPriorities }) =>
          id !== member && ready && vrrpPriorities?.[name]?.current !== 0,
      );
      if (target !== undefined) await this.run(target.id, name, 0);
    }
  }

  #requireMember(target: string): void {
    const { members } = this.#node.parts.consensus.status();
    if (members.some(({ id }) => id === target)) return;
    const known = members.map(({ id }) => id).join(', ');
    throw new RefusalError('unknown-member', `${target} is not a member; the members are ${known}`);
  }

  #requireIdle(): void {
    if (this.#isRunning) throw new RefusalError('busy', 'a transfer is already running');
  }

  #isReady(target: string): boolean {
    const member = this.#node.dependencies.state.member(target);
    return member?.level === true && member.ready;
  }

  /** Meanwhile another move may be asked for, and then only that one is made. */
  async #wait(target: string, levelMsMax: number): Promise<void> {
    const asked = this.#asked;
    await requireQuorum(this.#node, 'this node has no quorum');
    await this.#requireReady(target, levelMsMax);
    this.#requireIdle();
    if (asked !== this.#asked) throw new RefusalError('busy', 'another transfer was requested');
  }

  /** What a member has just become, it may not have said in the log yet. */
  async #requireReady(target: string, levelMsMax: number): Promise<void> {
    const { state, clock } = this.#node.dependencies;
    const refusal = (message: string) => new RefusalError('not-ready', message);
    if (isWitness(state.member(target))) {
      throw refusal(`${target} is a witness, which carries no traffic`);
    }
    const isLevel = (): boolean => state.member(target)?.level === true;
    if (!(await until(clock, isLevel, { timeoutMs: levelMsMax }))) {
      throw refusal(`the kernel of ${target} is not in sync with the table yet, or it is drained`);
    }
    const isReady = (): boolean => state.member(target)?.ready === true;
    if (!(await until(clock, isReady, { timeoutMs: Math.min(levelMsMax, readyMsMax) }))) {
      throw refusal(`${target} is not ready; raftwall status shows the reason`);
    }
  }

  /** Who has authority moves first: VRRP in `follow`, leadership in the other modes. */
  async #move(groups: readonly { readonly name: string }[], target: string): Promise<void> {
    const { followsLeader } = policyOf(this.#options.vrrpMode);
    for (const { name } of groups) {
      if (!this.#isActive(name, target)) await this.#prepare(name, target);
      if (!followsLeader) await this.#untilActive(name, target);
    }
    // Rule A5: with several groups leadership is where the first one is.
    if (groups[0]?.name === this.#node.options.groups[0]!.name) await this.#moveLeadership(target);
    // Without VRRP too: the new leader activates a moment after its election.
    for (const { name } of groups) await this.#untilActive(name, target);
  }

  #isActive(group: string, node: string): boolean {
    const { state } = this.#node.dependencies;
    return state.group(group).node === node && !state.group(group).released;
  }

  /**
   * First everybody but the active node does its part. Then the word is given: in `follow` the active node steps back too, in `lead`
   * nobody waits to see whether the new leadership lasts.
   */
  async #prepare(group: string, target: string): Promise<void> {
    const { consensus, preparation } = this.#node.parts;
    const prepared = await preparation.run(group, [target]);
    if (!prepared.includes(target)) {
      const message = `the kernel of ${target} did not catch up in time; nothing was moved`;
      throw new RefusalError('not-ready', message);
    }
    const { clock } = this.#node.dependencies;
    await proposeRequest({ kind: CommandKind.handover, group, target }, { consensus, clock });
  }

  #untilActive(group: string, target: string): Promise<void> {
    const why =
      this.#options.vrrpMode === null
        ? 'see its log'
        : 'keepalived is not running there, or has nopreempt, so that a weight cannot move the VIPs';
    const failure = `${target} did not become the active node: ${why}`;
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
