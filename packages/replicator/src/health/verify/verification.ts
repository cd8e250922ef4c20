import type { FlowFields } from '@raftwall/flow-table';
import { LateAnswer, type LateAnswerDependencies } from '../../cluster/calls/late-answer.ts';
import { proposeRequest } from '../../cluster/calls/propose-request.ts';
import type { ClusterState } from '../../cluster/log/cluster-state.ts';
import {
  CommandKind,
  type ComparedCommand,
  type VerificationCommand,
  type VerifiedCommand,
} from '../../cluster/log/command.ts';
import { KeyRanges } from '../../replication/flows/key-ranges.ts';
import type { VerifyReport } from '../../views/admin-port.ts';
import type { NodeStatus } from '../../views/status.ts';
import { isAnswerAwaited } from './awaited-members.ts';
import {
  VerificationAnswers,
  type VerificationAnswersDependencies,
  type VerificationAnswersOptions,
} from './verification-answers.ts';
import { type Finding, reportOf } from './verify-report.ts';

export interface VerificationOptions extends VerificationAnswersOptions {
  /** Flows of differing key ranges that the reference lists; ranges beyond are only counted. */
  readonly listedFlowsMax: number;
}

export interface VerificationDependencies
  extends VerificationAnswersDependencies,
    LateAnswerDependencies {
  /** The node whose kernel is the truth, null for none. */
  readonly active: () => string | null;
  readonly state: ClusterState;
  readonly newId: () => string;
}

type VerifyProgress = NonNullable<NodeStatus['verifying']>;

interface Asked {
  readonly request: string;
  readonly verified: Map<string, VerifiedCommand>;
  readonly compared: Map<string, ComparedCommand>;
}

const pollMs = 50;
/** Behind so many rounds of repair, what differs still is reported. */
const repairRoundsMax = 8;

/**
 * Compares kernels with tables, and the members' tables with one another: first by the digests of their key ranges at one log
 * index, then, in ranges that differ, flow by flow with the rows that one member lists. The log carries questions and
 * answers, so that every member is asked wherever it is, and no table has to stand still (docs/internals/verify.md).
 */
export class Verification {
  readonly #options: VerificationOptions;
  readonly #dependencies: VerificationDependencies;
  readonly #own: VerificationAnswers;
  #asked: Asked | null = null;
  #progress: VerifyProgress | null = null;
  #tail: Promise<unknown> = Promise.resolve();
  /** Comparisons that have not begun, by whether they mend. */
  readonly #waiting = new Map<boolean, Promise<VerifyReport>>();
  readonly #lateAnswer: LateAnswer;

  constructor(options: VerificationOptions, dependencies: VerificationDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#own = new VerificationAnswers(options, dependencies);
    this.#lateAnswer = new LateAnswer(dependencies);
  }

  /** null while nobody has asked this node. */
  get progress(): VerifyProgress | null {
    return this.#progress;
  }

  /**
   * Asks every member and waits for their answers; one question after the other. Whoever wants the same as one that still waits
   * shares its report: each costs a dump of every kernel, and so no more than three are ever asked for.
   *
   * @param repair Whether each member mends its kernel first, and the active node of each group then the tables.
   * @throws {Error} If a question cannot be committed: there is no quorum.
   */
  run(repair: boolean): Promise<VerifyReport> {
    const waiting = this.#waiting.get(repair);
    if (waiting !== undefined) return waiting;
    const run = this.#tail.then(() => {
      this.#waiting.delete(repair);
      return this.#rounds(repair);
    });
    this.#waiting.set(repair, run);
    this.#tail = run.catch(() => undefined);
    return run;
  }

  /** What members ask and answer, in log order; this one hears its own words too. */
  onApplied(command: VerificationCommand, index: number): void {
    if (command.kind === CommandKind.verified) this.#onVerified(command);
    else if (command.kind === CommandKind.compared) this.#onCompared(command);
    if (index > this.#dependencies.replayedUntil()) this.#own.onApplied(command, index);
    else if (command.kind === CommandKind.verify) {
      this.#lateAnswer.postpone(this.#own.prepare(command));
    }
  }

  check(): void {
    this.#lateAnswer.check();
  }

  /** A flow is about to leave the table. */
  noteRemoved(flow: FlowFields): void {
    this.#own.noteRemoved(flow);
  }

  async #rounds(repair: boolean): Promise<VerifyReport> {
    try {
      for (let round = 1; ; round += 1) {
        const finding = await this.#round(repair);
        const isMended = repair && finding.rangesCompared.size > 0;
        if (!isMended || round === repairRoundsMax) return reportOf(finding);
        await this.#pause(this.#options.settleMs);
      }
    } finally {
      this.#asked = null;
      this.#progress = null;
    }
  }

  async #round(repair: boolean): Promise<Finding> {
    const { consensus, active: activeNow } = this.#dependencies;
    const members = consensus.status().members.map(({ id }) => id);
    const request = this.#dependencies.newId();
    const asked: Asked = { request, verified: new Map(), compared: new Map() };
    this.#asked = asked;
    await proposeRequest({ kind: CommandKind.verify, request, repair }, this.#dependencies);
    await this.#wait('kernels', asked.verified, members);
    const active = activeNow();
    const reference = active !== null && asked.verified.has(active) ? active : this.#options.node;
    const rangesCompared = await this.#askForFlows(asked, reference, repair);
    return { members, active, reference, ...asked, rangesCompared };
  }

  /** @returns the key ranges that were compared flow by flow: of those in which any table differs, as many as are not too much. */
  async #askForFlows(asked: Asked, reference: string, repair: boolean): Promise<KeyRanges> {
    const { request, verified, compared } = asked;
    const own = verified.get(reference)?.ranges;
    const different = new KeyRanges();
    if (own === undefined) return different;
    for (const { ranges } of verified.values())
      different.addAll(KeyRanges.inWhichDiffer(ranges, own));
    if (different.size === 0) return different;
    const some = different.within(this.#options.listedFlowsMax, own);
    const kind = CommandKind.compare;
    const question = { kind, request, reference, ranges: some.bytes, repair };
    await proposeRequest(question, this.#dependencies);
    const others = [...verified.keys()].filter((id) => id !== reference);
    await this.#wait('tables', compared, others);
    return some;
  }

  async #wait(
    phase: VerifyProgress['phase'],
    answers: ReadonlyMap<string, unknown>,
    asked: readonly string[],
  ): Promise<void> {
    const { clock, consensus } = this.#dependencies;
    const startMs = clock.nowMs();
    for (;;) {
      this.#progress = { phase, answered: answers.size, asked: asked.length };
      const missing = asked.filter((id) => !answers.has(id));
      const waitedMs = clock.nowMs() - startMs;
      if (!isAnswerAwaited(consensus, missing, waitedMs) || waitedMs >= this.#options.answerMs)
        return;
      await this.#pause(pollMs);
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#dependencies.clock.setTimer(ms, resolve));
  }

  #onVerified(command: VerifiedCommand): void {
    if (this.#asked?.request !== command.request) return;
    const [ranges, differences] = [command.ranges.slice(), command.differences.slice()];
    this.#asked.verified.set(command.node, { ...command, ranges, differences });
  }

  #onCompared(command: ComparedCommand): void {
    if (this.#asked?.request !== command.request) return;
    const differences = command.differences.slice();
    this.#asked.compared.set(command.node, { ...command, differences });
  }
}
