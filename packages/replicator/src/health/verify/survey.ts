import { countBy, type ReplicatorCounters } from '../../base/metrics.ts';
import type { Clock, Consensus, HostFacts } from '../../base/ports.ts';
import { until } from '../../base/tasks.ts';
import { giveAnswer } from '../../cluster/calls/answer.ts';
import { LateAnswer, type LateAnswerDependencies } from '../../cluster/calls/late-answer.ts';
import { proposeRequest } from '../../cluster/calls/propose-request.ts';
import type { ClusterState } from '../../cluster/log/cluster-state.ts';
import {
  CommandKind,
  type SurveyCommand,
  type SurveyedCommand,
} from '../../cluster/log/command.ts';
import type { SurveyNodeReport, SurveyReport } from '../../views/admin-port.ts';
import { isAnswerAwaited } from './awaited-members.ts';

export interface SurveyOptions {
  readonly node: string;
  /** How long members are waited for that do not answer. */
  readonly surveyMs: number;
}

export interface SurveyDependencies extends LateAnswerDependencies {
  readonly consensus: Consensus;
  readonly state: ClusterState;
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
  readonly newId: () => string;
  /** What this machine says of itself; read anew for each question. */
  readonly hostFacts: () => Promise<HostFacts>;
}

interface Asked {
  readonly request: string;
  readonly answers: Map<string, SurveyedCommand>;
}

/**
 * Asks every member how its machine is set up, so that they can be compared (rule K15). As with `Verification` the log carries
 * question and answers: every member is asked wherever it is, and none needs an open API.
 */
export class Survey {
  readonly #options: SurveyOptions;
  readonly #dependencies: SurveyDependencies;
  readonly #lateAnswer: LateAnswer;
  #asked: Asked | null = null;
  #running: Promise<SurveyReport> | null = null;

  constructor(options: SurveyOptions, dependencies: SurveyDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#lateAnswer = new LateAnswer(dependencies);
  }

  /**
   * Asks and waits for the answers. Whoever wants to know while members are being asked gets the same report.
   *
   * @throws {RefusalError} If a member runs a program that does not know the question.
   * @throws {Error} If the question cannot be committed: there is no quorum.
   */
  run(): Promise<SurveyReport> {
    this.#running ??= this.#ask().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** The question was committed. */
  onSurvey({ request }: SurveyCommand, index: number): void {
    const { replayedUntil, counters } = this.#dependencies;
    const give = (): void => {
      void this.#answer(request).catch(() => countBy(counters.retries, 'surveyed'));
    };
    if (index > replayedUntil()) give();
    else this.#lateAnswer.postpone(give);
  }

  check(): void {
    this.#lateAnswer.check();
  }

  onSurveyed(command: SurveyedCommand): void {
    if (this.#asked?.request === command.request) this.#asked.answers.set(command.node, command);
  }

  async #ask(): Promise<SurveyReport> {
    const { consensus, clock } = this.#dependencies;
    const members = consensus.status().members.map(({ id }) => id);
    const asked: Asked = { request: this.#dependencies.newId(), answers: new Map() };
    this.#asked = asked;
    const { request } = asked;
    const startMs = clock.nowMs();
    await proposeRequest({ kind: CommandKind.survey, request }, this.#dependencies, true);
    const isOver = (): boolean => {
      const missing = members.filter((id) => !asked.answers.has(id));
      return !isAnswerAwaited(consensus, missing, clock.nowMs() - startMs);
    };
    await until(clock, isOver, { timeoutMs: this.#options.surveyMs });
    const nodes = members.map((node) => nodeReport(node, asked.answers.get(node)));
    return { durationMs: Math.round(clock.nowMs() - startMs), nodes };
  }

  async #answer(request: string): Promise<void> {
    const { node, surveyMs } = this.#options;
    const { wallClockMs, facts } = await this.#dependencies.hostFacts();
    const kind = CommandKind.surveyed;
    const command = { kind, request, node, wallClockMs, facts };
    await giveAnswer(command, surveyMs, this.#dependencies);
  }
}

function nodeReport(node: string, answer: SurveyedCommand | undefined): SurveyNodeReport {
  if (answer === undefined) return { node, answered: false, wallClockMs: 0, facts: {} };
  const { wallClockMs, facts } = answer;
  return { node, answered: true, wallClockMs, facts };
}
