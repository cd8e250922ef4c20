import { countBy } from '../../base/metrics.ts';
import { until } from '../../base/tasks.ts';
import { type AnswerCommand, CommandKind, type QuestionCommand } from '../log/command.ts';
import type { NodeContext } from '../log/node-context.ts';
import { type AnswerDependencies, giveAnswer } from './answer.ts';
import { proposeRequest } from './propose-request.ts';

export interface QuestionsOptions {
  readonly node: string;
  /** How long members are waited for that do not answer. */
  readonly surveyMs: number;
}

type QuestionsDependencies = AnswerDependencies &
  Pick<NodeContext, 'appliedIndex' | 'newId' | 'replayedUntil'>;

/** Makes the body of an answer from the body of a question. */
export type Answerer = (body: Uint8Array) => Promise<Uint8Array>;

/** Requests that act on other members. The log carries them, so a member gets one after all earlier commits. Other requests are `PeerCalls`. */
export class Questions {
  readonly #options: QuestionsOptions;
  readonly #dependencies: QuestionsDependencies;
  readonly #answerers = new Map<string, Answerer>();
  /** For each topic of `serveRead`: how to answer its newest question that may be from before this daemon started. */
  readonly #lateAnswers = new Map<string, (() => void) | null>();
  /** By request, then by member. */
  readonly #answers = new Map<string, Map<string, Uint8Array>>();

  constructor(options: QuestionsOptions, dependencies: QuestionsDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** This member answers questions of the topic from now on. */
  serve(topic: string, answerer: Answerer): void {
    this.#answerers.set(topic, answerer);
  }

  /** The same for a topic that changes nothing. A member that has just started also answers the newest question that may be history. */
  serveRead(topic: string, answerer: Answerer): void {
    this.serve(topic, answerer);
    this.#lateAnswers.set(topic, null);
  }

  check(): void {
    const { appliedIndex, replayedUntil } = this.#dependencies;
    if (appliedIndex() < replayedUntil()) return;
    for (const [topic, give] of this.#lateAnswers) {
      this.#lateAnswers.set(topic, null);
      give?.();
    }
  }

  /**
   * @returns the answers by member; a member that did not answer in time is missing.
   * @throws {Error} If the question cannot be committed.
   */
  async ask(
    nodes: readonly string[],
    topic: string,
    body: Uint8Array,
  ): Promise<ReadonlyMap<string, Uint8Array>> {
    const { clock } = this.#dependencies;
    const request = this.#dependencies.newId();
    const answers = new Map<string, Uint8Array>();
    this.#answers.set(request, answers);
    try {
      const kind = CommandKind.question;
      await proposeRequest({ kind, request, topic, nodes, body }, this.#dependencies);
      const timeoutMs = this.#options.surveyMs;
      await until(clock, () => answers.size >= nodes.length, { timeoutMs, lookMs: 5 });
      return answers;
    } finally {
      this.#answers.delete(request);
    }
  }

  onApplied(command: QuestionCommand | AnswerCommand, index: number): void {
    const { replayedUntil, counters } = this.#dependencies;
    // The body is a view on the log's buffer.
    const body = Uint8Array.from(command.body);
    if (command.kind === CommandKind.answer) {
      this.#answers.get(command.request)?.set(command.node, body);
    } else if (command.nodes.includes(this.#options.node)) {
      const give = (): void =>
        void this.#answer({ ...command, body }).catch(() => countBy(counters.retries, 'answer'));
      if (index > replayedUntil()) give();
      else if (this.#lateAnswers.has(command.topic)) this.#lateAnswers.set(command.topic, give);
    }
  }

  async #answer({ request, topic, body: question }: QuestionCommand): Promise<void> {
    const { node, surveyMs } = this.#options;
    const body = await this.#answerers.get(topic)?.(question);
    if (body === undefined) return;
    await giveAnswer(
      { kind: CommandKind.answer, request, node, body },
      surveyMs,
      this.#dependencies,
    );
  }
}
