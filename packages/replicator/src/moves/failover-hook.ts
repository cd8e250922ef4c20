import type { AddressSource, FailoverManager, HookCall } from '../base/ports.ts';
import type { Questions } from '../cluster/calls/questions.ts';
import { isWitness } from '../cluster/log/cluster-state.ts';
import type { NodeContext } from '../cluster/log/node-context.ts';
import { activeOf } from '../cluster/role/state.ts';
import { HookPeers, type TakeState } from './hook-peers.ts';

export interface FailoverHookDependencies extends NodeContext {
  readonly manager: FailoverManager;
  readonly addresses: AddressSource;
  readonly questions: Questions;
  readonly virtualAddresses: () => readonly string[];
  readonly group: { readonly name: string; readonly isReady: boolean };
}

/** Between two questions. A new active node also waits this long for an answer. */
const askMs = 500;
const answerMs = 15_000;
const retryMs = 2_000;

/** What this node knows of the active node's `take` in one epoch. */
interface Move {
  readonly epoch: number;
  readonly sinceMs: number;
  /** Another node's `take` from an earlier epoch may still run. */
  isContested: boolean;
  hasTaken: boolean;
  /** The `take` has succeeded, and no older one can undo it. */
  isDone: boolean;
  /** The active node has answered that it is still at work. */
  isPending: boolean;
}

/**
 * Asks another failover manager to move the traffic to the active node. Until its hook has succeeded, the traffic stays where it is.
 *
 * The newest `take` must finish last. Unless the move before is known to be done, the active node waits for those of the other nodes.
 * If one does not answer, it takes the traffic at once, and again when that node's call must have timed out.
 */
export class FailoverHook {
  /** Of the last call. */
  failure: string | null = null;
  readonly #node: string;
  readonly #dependencies: FailoverHookDependencies;
  readonly #peers: HookPeers;
  #known: Move | null = null;
  #last: HookCall | null = null;
  #isRunning = false;
  #isAsking = false;
  #takeStartMs = Number.POSITIVE_INFINITY;
  #takeEndMs = Number.NEGATIVE_INFINITY;
  #otherTakeEndMs = Number.NEGATIVE_INFINITY;
  #retryAtMs = 0;
  #askAtMs = 0;

  constructor(node: string, dependencies: FailoverHookDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#peers = new HookPeers({ ...dependencies, answer: (ageMs) => this.#answer(ageMs) });
  }

  /** Of one call; 0 if no program is run. */
  get timeoutMs(): number {
    return this.#dependencies.manager.timeoutMs ?? 0;
  }

  /** Null if no VIP is configured, as with a cloud's route table. */
  get hasVips(): boolean | null {
    const { virtualAddresses, addresses } = this.#dependencies;
    const vips = virtualAddresses();
    return vips.length === 0 ? null : addresses.current().some((it) => vips.includes(it));
  }

  /** Whether the traffic may be on this firewall, or may still come here. */
  get carries(): boolean {
    const isReleased =
      this.#last === null ? this.#wanted() === null : this.#last.action === 'release';
    return this.isMoving || !isReleased || (this.hasVips ?? this.failure !== null);
  }

  /** A call is under way here or on the active node, and has not failed before. */
  get isMoving(): boolean {
    return this.#move.isPending || (this.#isRunning && this.failure === null);
  }

  /** This node is active, and its last `take` is still to finish. */
  get isPending(): boolean {
    const { state, group } = this.#dependencies;
    const isActive = activeOf(state.group(group.name)) === this.#node;
    return isActive && this.timeoutMs > 0 && !this.#move.isDone && this.failure === null;
  }

  check(): void {
    const [move, nowMs] = [this.#move, this.#dependencies.clock.nowMs()];
    const call = this.#isRunning ? null : this.#wanted();
    if (call === null) return;
    const isSame = call.action === this.#last?.action;
    const isRetry = this.failure !== null && nowMs >= this.#retryAtMs;
    const mayAsk = !move.isDone && !this.#isAsking && nowMs >= this.#askAtMs;
    if (call.action === 'release') {
      if (move.hasTaken && (!isSame || isRetry)) void this.#run(call, move);
      else if (mayAsk) void this.#askActive(call, move);
    } else if (this.failure === null || isRetry || call.epoch !== this.#last?.epoch) {
      if (!move.isContested && !move.isDone) void this.#run(call, move);
      else if (mayAsk) void this.#askOthers(call, move);
    }
  }

  get #move(): Move {
    const { state, group, clock } = this.#dependencies;
    const [{ epoch }, before] = [state.group(group.name), this.#known];
    if (before?.epoch === epoch) return before;
    const isClear = epoch <= 1 || (before?.epoch === epoch - 1 && before.isDone);
    this.#askAtMs = 0;
    this.#known = {
      ...{ epoch, sinceMs: clock.nowMs(), isContested: !isClear && this.timeoutMs > 0 },
      ...{ hasTaken: false, isDone: false, isPending: false },
    };
    return this.#known;
  }

  /** A call can outlast its timeout on a machine that was frozen. Its next question shows that. */
  #answer(takeAgeMs: number): TakeState {
    const [move, isTake] = [this.#move, this.#last?.action === 'take'];
    const isOwn = isTake && this.#last?.epoch === move.epoch;
    const endMs = this.#dependencies.clock.nowMs() - takeAgeMs;
    this.#otherTakeEndMs = Math.max(this.#otherTakeEndMs, endMs);
    if (isOwn && this.#isOvertaken) move.isDone = false;
    return {
      hasTaken: isOwn && move.hasTaken && !this.#isOvertaken,
      isTaking: isTake && this.#isRunning,
      isPending: this.isPending,
    };
  }

  get #isOvertaken(): boolean {
    return this.#otherTakeEndMs > this.#takeStartMs;
  }

  #ask(node: string, timeoutMs: number): Promise<TakeState | null> {
    const nowMs = this.#dependencies.clock.nowMs();
    this.#askAtMs = nowMs + askMs;
    return this.#peers.ask(node, nowMs - this.#takeEndMs, timeoutMs);
  }

  async #askActive({ active }: HookCall, move: Move): Promise<void> {
    const answer = await this.#ask(active, answerMs);
    if (answer === null) return;
    move.hasTaken = answer.hasTaken;
    move.isPending = answer.isPending;
    move.isDone = answer.hasTaken && !answer.isPending;
  }

  /** A node that answers has applied this epoch, so it starts no further `take`. */
  async #askOthers(call: HookCall, move: Move): Promise<void> {
    const { consensus, state, clock } = this.#dependencies;
    const others = consensus
      .status()
      .members.filter(({ id }) => id !== this.#node && !isWitness(state.member(id)));
    this.#isAsking = true;
    const answers = await Promise.all(
      others.map(({ id, reachable }) => (reachable ? this.#ask(id, askMs) : null)),
    );
    this.#isAsking = false;
    if (answers.some((it) => it?.isTaking) || this.#wanted()?.epoch !== call.epoch) return;
    // A leader that is cut off may start a call until it notices that.
    const isOverdue = clock.nowMs() >= move.sinceMs + retryMs + this.timeoutMs;
    move.isContested = !isOverdue && answers.some((it) => it?.isTaking !== false);
    if (!move.isContested || !move.hasTaken) await this.#run(call, move);
  }

  #wanted(): HookCall | null {
    const { consensus, state, group } = this.#dependencies;
    const { quorum, leader } = consensus.status();
    const logged = state.group(group.name);
    const [node, active] = [this.#node, activeOf(logged)];
    // An active node that does not lead is about to be replaced.
    if (!quorum || active === null || active !== leader) return null;
    if (active === node && !group.isReady) return null;
    return { action: active === node ? 'take' : 'release', node, active, epoch: logged.epoch };
  }

  async #run(call: HookCall, move: Move): Promise<void> {
    const { manager, logger, clock } = this.#dependencies;
    this.#last = call;
    this.#isRunning = true;
    if (call.action === 'take') this.#takeStartMs = clock.nowMs();
    try {
      await manager.run(call);
      this.failure = null;
      logger.info({ epoch: call.epoch }, `This firewall should ${call.action} the traffic`);
    } catch (error) {
      this.failure = `${call.node} could not ${call.action} the traffic: ${(error as Error).message}`;
      this.#retryAtMs = clock.nowMs() + retryMs;
    }
    this.#isRunning = false;
    if (call.action !== 'take') return;
    this.#takeEndMs = clock.nowMs();
    move.hasTaken = this.failure === null;
    move.isDone = move.hasTaken && !move.isContested && !this.#isOvertaken;
  }
}
