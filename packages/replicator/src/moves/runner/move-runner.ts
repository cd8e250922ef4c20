import { RefusalError } from '../../base/errors.ts';
import { Alarm, until } from '../../base/tasks.ts';
import type { NodeStatus } from '../../views/status.ts';
import { reasonOf, type TrafficWatch } from '../judge/session-watch.ts';
import { untested } from '../judge/traffic-report.ts';
import { type MoveRequest, rulesOf } from '../machine/kinds.ts';
import type {
  Move,
  MoveEffect,
  MoveInput,
  MoveOutcome,
  Refusal,
  StepResult,
} from '../machine/state.ts';
import { holderOf, initialMoveState, stepMove } from '../machine/step.ts';
import { isReady, type MovingNode } from '../moving-node.ts';
import type { Switchover } from '../switchover.ts';
import { type Carrier, carrierOf } from './carriers.ts';
import type { MoveBlockers } from './move-blockers.ts';
import { MoveProgress } from './move-progress.ts';
import { ElsewhereError, type TargetCheck, WorseTargetError } from './target-check.ts';
import { announceMove, endMove, reserveTarget } from './topics.ts';
import type { TrafficJudge } from './traffic-judge.ts';

export interface MoveRunnerDependencies {
  readonly switchover: Switchover;
  readonly blockers: MoveBlockers;
  readonly check: TargetCheck;
  readonly status: () => NodeStatus;
  /** Absent where no kernel counts packets. */
  readonly judge: Pick<TrafficJudge, 'watch'> | undefined;
}

/** A request that the machine has not finished. */
interface Job {
  readonly carrier: Carrier;
  readonly answer: (outcome: MoveOutcome) => void;
  reserved: readonly string[];
  /** The present try. */
  progress?: MoveProgress;
  watch?: TrafficWatch | undefined;
  /** Resolves when the carrier has done its part, with the reason if it has failed. */
  going?: Promise<Refusal | undefined>;
  hasStopped?: boolean;
}

const tickMs = 250;
const renewalMs = 2_000;
/** A firewall that is in sync becomes ready within this time. */
const readyMs = 10_000;

/** Runs the effects of the machine of moves (ADR 6), and feeds their results back. */
export class MoveRunner {
  #state = initialMoveState;
  readonly #node: MovingNode;
  readonly #dependencies: MoveRunnerDependencies;
  /** By the request's id. */
  readonly #jobs = new Map<string, Job>();
  readonly #ticker: Alarm;
  #renewAtMs = 0;

  constructor(node: MovingNode, dependencies: MoveRunnerDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#ticker = new Alarm(node.dependencies.clock, () => this.#tick());
  }

  get activity(): string {
    return this.#state.activity.name;
  }

  /** Whether that move or that change of the rules has this firewall now. */
  isHeldBy(id: string): boolean {
    return holderOf(this.#state.activity) === id;
  }

  /** Never rejects. */
  run(request: MoveRequest, ownCarrier?: Carrier): Promise<MoveOutcome> {
    const carrier = ownCarrier ?? carrierOf(request, this.#node, this.#dependencies);
    return new Promise((answer) => {
      this.#jobs.set(request.id, { carrier, answer, reserved: [] });
      this.dispatch({ kind: 'request', request });
    });
  }

  dispatch(input: MoveInput): void {
    const { options, dependencies, parts } = this.#node;
    const nowMs = dependencies.clock.nowMs();
    const place = parts.consensus.status().members.findIndex(({ id }) => id === options.node);
    const facts = { nowMs, retryMs: (place + 1) * tickMs };
    const { state, effects } = stepMove(this.#state, input, facts);
    this.#state = state;
    if (state.activity.name !== 'idle' || state.queue.length > 0) this.#ticker.set(nowMs + tickMs);
    for (const effect of effects) this.#begin(effect);
  }

  #tick(): void {
    this.dispatch({ kind: 'tick' });
    const nowMs = this.#node.dependencies.clock.nowMs();
    if (nowMs < this.#renewAtMs) return;
    this.#renewAtMs = nowMs + renewalMs;
    for (const [id, { reserved }] of this.#jobs) void this.#reserve(id, reserved, false);
  }

  #begin(effect: MoveEffect): void {
    const { move } = effect;
    const { id } = move.request;
    const job = this.#jobs.get(id)!;
    if (effect.kind === 'finish') {
      this.#jobs.delete(id);
      void this.#finish(job, move, effect.outcome);
    } else if (effect.kind === 'pause') {
      for (const target of job.reserved)
        void this.#node.parts.calls.ask(target, endMove, { id, groups: [] });
      job.reserved = [];
    } else {
      void this.#perform(effect.kind, job, move)
        .catch((error): StepResult => ({ kind: 'refused', refusal: refusalOf(error) }))
        .then((result) => this.dispatch({ ...result, id }));
    }
  }

  #perform(kind: 'check' | 'sample' | 'move' | 'judge' | 'return', job: Job, move: Move) {
    switch (kind) {
      case 'check':
        return this.#check(job, move);
      case 'sample':
        return this.#sample(job, move);
      case 'move':
        return this.#move(job, move);
      case 'judge':
        return this.#judge(job);
      case 'return':
        return this.#return(job, move);
    }
  }

  async #check(job: Job, { request, tries }: Move): Promise<StepResult> {
    const { check, switchover } = this.#dependencies;
    const { id, target, isForced } = request;
    if (target !== null) switchover.requireMember(target);
    const plan = await check.plan(request);
    const { turn } = rulesOf(request);
    // A stop and a hand-over cannot wait for a target.
    if (turn === 'at-once' || turn === 'if-idle') return { kind: 'checked', plan };

    const hasReadyTarget = (): boolean => plan.targets.some((it) => isReady(this.#node, it));
    const liftsBar = turn === 'command' && (target !== null || (isForced && !hasReadyTarget()));
    job.reserved = plan.groups.length > 0 ? plan.targets : [];
    const answers = await this.#reserve(id, job.reserved, liftsBar === true);
    if (answers.includes('busy')) return { kind: 'target-busy' };
    if (answers.includes('lifted') || tries > 1)
      await until(this.#node.dependencies.clock, hasReadyTarget, { timeoutMs: readyMs });
    const catchUpMs = request.kind === 'transfer' ? undefined : 0;
    if (target !== null) await switchover.requireTarget(target, catchUpMs);
    return { kind: 'checked', plan };
  }

  /** A target that does not answer runs an older release, or has only just started. Its counters then show whether the move can be judged. */
  #reserve(id: string, targets: readonly string[], liftsBar: boolean) {
    const { calls } = this.#node.parts;
    return Promise.all(targets.map((it) => calls.ask(it, reserveTarget, { id, liftsBar })));
  }

  async #sample(job: Job, move: Move): Promise<StepResult> {
    const { judge, check } = this.#dependencies;
    const { request, plan } = move;
    await job.watch?.close();
    job.progress = new MoveProgress(this.#node, plan);
    if (request.kind === 'hand-over') job.progress.start();
    job.watch = await judge?.watch(move, job.progress);
    if (!this.isHeldBy(request.id)) await job.watch?.close();
    // The rules may have changed meanwhile.
    const { targets } = await check.plan(request);
    const isAsPlanned =
      request.kind === 'hand-over' || plan.targets.every((it) => targets.includes(it));
    return isAsPlanned ? { kind: 'sampled' } : { kind: 'target-busy' };
  }

  async #move(job: Job, { request, plan }: Move): Promise<StepResult> {
    const { progress, watch, carrier } = job;
    if (request.kind !== 'hand-over') progress?.start();
    // The target of a hand-over records its own result, which also covers the path that has failed here.
    if (request.kind !== 'hand-over' && request.kind !== 'stop')
      await this.#announce(
        plan.targets,
        request.groups ?? plan.groups,
        request.kind === 'failback',
      );
    if (progress === undefined || plan.groups.length === 0)
      return await carrier.go(plan).then(() => ({ kind: 'moved' }));

    job.going = carrier.go(plan).then(() => undefined, refusalOf);
    void job.going.then((refusal) => {
      if (refusal !== undefined) progress.cancel();
      // Nothing that the command does depends on the judgement of a forced move.
      else if (request.isForced && rulesOf(request).undo === 'never') job.answer({});
    });
    await watch?.untilMoved();
    await progress.untilDecided();
    if (progress.hasMoved) return { kind: 'moved' };
    const message = `${progress.target} has not taken the traffic`;
    return { kind: 'refused', refusal: (await job.going) ?? { code: 'transfer-failed', message } };
  }

  async #announce(members: readonly string[], groups: readonly string[], isFailback: boolean) {
    const { calls } = this.#node.parts;
    const request = { groups, isFailback };
    const answers = await Promise.all(members.map((it) => calls.ask(it, announceMove, request)));
    if (isFailback && !answers.includes(true))
      throw new RefusalError('transfer-failed', `${members[0]} no longer wants the traffic`);
  }

  async #judge(job: Job): Promise<StepResult> {
    const { stops = 'nothing', conclusion } = (await job.watch?.judge()) ?? {};
    job.hasStopped = stops !== 'nothing';
    return { kind: 'judged', stops, conclusion, refusal: await job.going };
  }

  async #return(job: Job, { plan }: Move): Promise<StepResult> {
    await this.#announce([this.#node.options.node], plan.groups, false);
    const returnError = await job.carrier
      .back(plan, job.progress!.target, job.hasStopped === true)
      .then(() => undefined, reasonOf);
    const conclusion = await job.watch?.afterReturn(returnError === undefined);
    return { kind: 'returned', conclusion, returnError };
  }

  async #finish(job: Job, move: Move, outcome: MoveOutcome): Promise<void> {
    const { events, parts } = this.#node;
    const { request, plan, tries } = move;
    const { progress, watch } = job;
    const givenUp = progress?.hasMoved && watch && outcome.refusal;
    const conclusion =
      outcome.conclusion ??
      (givenUp ? untested(progress.target, `It was given up: ${givenUp.message}.`) : undefined);
    const isUndone = outcome.hasReturned === true && conclusion?.hasStopped === true;
    const hasFailed = conclusion?.traffic.result === 'failed' || isUndone;
    const isRecorded = conclusion !== undefined && (request.kind !== 'hand-over' || hasFailed);
    const result = isRecorded
      ? {
          atMs: Date.now(),
          move: request.kind,
          origin: request.origin!,
          target: conclusion.target,
          result: conclusion.traffic.result,
          message: conclusion.traffic.message,
        }
      : undefined;
    if (result)
      events.noteAction({ kind: 'move', ...result, isForced: request.isForced, isUndone, tries });
    const end = {
      id: request.id,
      groups: plan.groups,
      result,
      blame: hasFailed ? conclusion?.blame : undefined,
    };
    const told = result ? parts.consensus.status().members.map(({ id }) => id) : job.reserved;
    await Promise.all([...told.map((it) => parts.calls.ask(it, endMove, end)), watch?.close()]);
    job.answer(outcome);
  }
}

function refusalOf(error: unknown): Refusal {
  if (error instanceof ElsewhereError)
    return { code: 'elsewhere', message: 'the traffic has just moved to another firewall' };
  if (error instanceof WorseTargetError) {
    const { code, message, difference } = error;
    return { code, message, difference };
  }
  const code = error instanceof RefusalError ? error.code : 'transfer-failed';
  return { code, message: reasonOf(error) };
}
