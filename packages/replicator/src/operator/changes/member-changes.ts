import { ConfigChangeInProgressError, LearnerNotLevelError, NotLeaderError } from 'raft-ts';
import { RefusalError } from '../../base/errors.ts';
import type { MemberChange } from '../../base/ports.ts';
import { pause, until } from '../../base/tasks.ts';
import { requireQuorum } from '../../cluster/calls/quorum.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import { behindOf } from '../../cluster/members/join-progress.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import { isBackup } from '../../health/facts/hidden-master.ts';
import { partnerOf } from '../../health/facts/pair.ts';
import type { SwitchoverOptions } from '../../moves/switchover.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import type { HealthSources, StatusBoard } from '../status/status-board.ts';
import { addressProblem, isSameEndpoint } from './member-address.ts';

/** Between two attempts at a change, or at leadership. */
const retryMs = 200;
/** Each attempt at leadership holds the log up for a moment. */
const leadershipTriesMax = 3;
/** So near to the end of the log a learner is in sync before leadership has moved for it. */
const nearEntries = 1_000;
const leaveTopic = 'leave';

/** Changes of who is a member. Only the leader makes them; where leadership carries nothing else, a node that is asked takes it. */
export class MemberChanges {
  readonly #options: SwitchoverOptions;
  readonly #node: AdministeredNode;
  readonly #board: StatusBoard;
  readonly #sources: HealthSources | undefined;

  constructor(
    options: SwitchoverOptions,
    node: AdministeredNode,
    board: StatusBoard,
    sources?: HealthSources,
  ) {
    this.#board = board;
    this.#sources = sources;
    this.#options = options;
    this.#node = node;
    node.parts.questions.serve(leaveTopic, (body) =>
      this.run({ kind: 'remove', id: Buffer.from(body).toString() }).then(
        () => Buffer.alloc(0),
        ({ message }: Error) => Buffer.from(message),
      ),
    );
  }

  /**
   * Resolves when the change is committed. What passes by itself is waited for: an earlier change, and a learner that is to get a vote
   * and lacks a part of the log.
   *
   * @param relieve moves the traffic away from a member that is about to be removed. It needs a quorum.
   * @throws {RefusalError} If it is not made.
   */
  async run(asked: MemberChange, relieve?: (id: string) => Promise<void>): Promise<void> {
    const { clock } = this.#node.dependencies;
    try {
      await requireQuorum(this.#node, 'members cannot be changed without a quorum');
    } catch (refusal) {
      if (asked.kind !== 'remove') throw refusal;
      return this.#removeWithoutQuorum(asked.id, asked.force === true, refusal as RefusalError);
    }
    const change = asked.kind === 'add' ? asked : { kind: asked.kind, id: asked.id };
    this.#requirePossible(change);
    if (change.kind === 'remove') await relieve?.(change.id);
    if (change.kind === 'remove' && this.#mayAskLeader(change.id)) return this.#leave();
    const deadlineMs = clock.nowMs() + this.#options.transferTimeoutMs;
    for (;;) {
      const obstacle = await this.#try(change);
      if (obstacle === null) return;
      if (clock.nowMs() >= deadlineMs) throw new RefusalError('member-change-failed', obstacle);
      await pause(clock, retryMs);
    }
  }

  #mayAskLeader(id: string): boolean {
    const { options, parts } = this.#node;
    const { leader } = parts.consensus.status();
    return id === options.node && leader !== null && leader !== id;
  }

  /** A removed member gets no answer any more, so only a refusal has one. */
  async #leave(): Promise<void> {
    const { options, parts, dependencies } = this.#node;
    const leader = parts.consensus.status().leader!;
    let refusal = '';
    void parts.questions
      .ask([leader], leaveTopic, Buffer.from(options.node))
      .then(
        (answers) => Buffer.from(answers.get(leader) ?? []).toString(),
        () => '',
      )
      .then((it) => {
        refusal = it;
      });
    // The others may commit the removal before this member has its entry. The leader then never sends it.
    const isStranger = (): boolean =>
      this.#sources?.contactOf(leader)?.failure?.reason === 'not-member';
    const isRemoved = (): boolean =>
      isStranger() || parts.consensus.status().members.every(({ id }) => id !== options.node);
    await until(dependencies.clock, () => isRemoved() || refusal !== '', {
      timeoutMs: this.#options.transferTimeoutMs,
    });
    if (isRemoved()) return;
    throw new RefusalError(
      'member-change-failed',
      refusal || `${leader} has not confirmed the removal; check \`raftwall members\` there`,
    );
  }

  async #removeWithoutQuorum(id: string, force: boolean, refusal: RefusalError): Promise<void> {
    const { consensus } = this.#node.parts;
    const { node } = this.#node.options;
    const change = { kind: 'remove', id, force } as const;
    this.#requirePossible(change);
    const refuse = (next: string): RefusalError =>
      new RefusalError('no-quorum', `${refusal.message}. ${next}`);
    if (partnerOf(node, consensus.status().members) !== id)
      throw force
        ? refuse(
            '--force removes only the other voter of a pair. For a lost majority, see `raftwall recover`',
          )
        : refusal;
    if (!force) throw refuse(`If ${id} is lost permanently, add --force`);
    await this.#requireNoOtherMaster(id);
    await consensus.changeMembers(change).catch(({ message }: Error) => {
      throw new RefusalError('member-change-failed', message);
    });
    this.#node.events.noteAction({ kind: 'forced-removal', atMs: Date.now(), member: id });
  }

  /**
   * A partner that sends VRRP adverts is not lost, and its removal would split the pair permanently. keepalived stays BACKUP for
   * three adverts after a MASTER has died, so that time is waited for.
   */
  async #requireNoOtherMaster(partner: string): Promise<void> {
    const { options, dependencies, parts } = this.#node;
    const { vrrpMode, transferTimeoutMs: timeoutMs } = this.#options;
    const isBackupHere = (): boolean => {
      const locals = [...this.#node.kernelSide(vrrpMode).locals.values()];
      return locals.some((it) => isBackup(it, this.#board.reportOf(options.node)));
    };
    const hasQuorum = (): boolean => parts.consensus.status().quorum;
    await until(dependencies.clock, () => hasQuorum() || !isBackupHere(), { timeoutMs });
    if (!hasQuorum() && !isBackupHere()) return;
    const message = hasQuorum()
      ? `${partner} is reachable again, and was not removed`
      : `${options.node} is BACKUP, so ${partner} may still have the VIPs. Repair the member link. If ${partner} must be removed, first stop keepalived there, or disconnect that machine`;
    throw new RefusalError('member-change-failed', message);
  }

  #requirePossible(change: MemberChange): void {
    const { members } = this.#node.parts.consensus.status();
    if (change.kind !== 'add') {
      if (members.some(({ id }) => id === change.id)) return;
      throw new RefusalError('unknown-member', `${change.id} is not a member`);
    }
    const problem = addressProblem(change.address);
    if (problem !== null) throw new RefusalError('member-change-failed', problem);
    const there = members.find(
      ({ id, address }) => isSameEndpoint(address, change.address) && id !== change.id,
    );
    if (there === undefined) return;
    const message = `${change.address} is the address of ${there.id}`;
    throw new RefusalError('member-change-failed', message);
  }

  /** Resolves with null when the change is made, or with what stands in its way and may pass. */
  async #try(change: MemberChange): Promise<string | null> {
    const { consensus } = this.#node.parts;
    this.#requireLeadable();
    const isFar = change.kind === 'promote' && (this.#behind(change.id) ?? 0) > nearEntries;
    // Leadership is not moved in vain, again and again.
    if (isFar) return this.#lag(change.id);
    await this.#lead();
    try {
      await consensus.changeMembers(change);
      return null;
    } catch (cause) {
      if (cause instanceof LearnerNotLevelError) return this.#lag(change.id);
      const { message } = cause as Error;
      if (cause instanceof ConfigChangeInProgressError || cause instanceof NotLeaderError) {
        return message;
      }
      throw new RefusalError('member-change-failed', message);
    }
  }

  #lag(id: string): string {
    const behind = this.#behind(id);
    const lag = behind === null ? 'it has not answered yet' : `it is ${behind} entries behind`;
    return `${id} has not caught up with the log: ${lag}`;
  }

  /** Entries that a member lacks, as far as this node knows. */
  #behind(id: string): number | null {
    const { consensus, joinProgress } = this.#node.parts;
    const { members, commitIndex } = consensus.status();
    const matchIndex = members.find((member) => member.id === id)?.matchIndex ?? null;
    if (matchIndex !== null) return behindOf(matchIndex, commitIndex);
    return joinProgress.of(id)?.behind ?? null;
  }

  async #lead(): Promise<void> {
    const { consensus } = this.#node.parts;
    const { options, dependencies } = this.#node;
    for (let tries = 0; consensus.status().role !== 'leader'; tries += 1) {
      if (tries === leadershipTriesMax) throw this.#notLeader();
      await consensus
        .transferLeadership(options.node)
        .catch(() => pause(dependencies.clock, retryMs));
    }
  }

  /**
   * In `follow` leadership carries nothing, and goes back to the active node by itself (rule A5). In the other modes the addresses
   * go after it, or it is taken back at once (rule V9), and without VRRP the traffic does; a witness gives it away (rule V10).
   */
  #requireLeadable(): void {
    const { consensus } = this.#node.parts;
    const { role } = consensus.status();
    if (role === 'leader') return;
    const { node } = this.#node.options;
    const isFit = role !== 'learner' && !consensus.isGuest;
    const isFirewall = !isWitness(this.#node.dependencies.state.member(node));
    if (policyOf(this.#options.vrrpMode).followsLeader || !isFit || !isFirewall)
      throw this.#notLeader();
  }

  #notLeader(): RefusalError {
    const { leader } = this.#node.parts.consensus.status();
    const whom = leader === null ? 'no leader is known' : `run the command on ${leader}`;
    return new RefusalError('not-leader', `members are changed on the leader: ${whom}`);
  }
}
