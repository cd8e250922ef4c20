import { CommandFormatError } from '../../base/errors.ts';
import { until } from '../../base/tasks.ts';
import type { NodeContext } from '../log/node-context.ts';
import { decodePeerMessage, encodePeerMessage, PeerMessageKind } from './messages.ts';
import type { Topic } from './topic.ts';

type Dependencies = Pick<NodeContext, 'consensus' | 'clock' | 'logger' | 'newId'>;

/** @returns undefined if this member has no answer */
type Handler<Request, Answer> = (
  request: Request,
) => Promise<Answer | undefined> | Answer | undefined;

interface CallOptions {
  /** Default: 1,000. */
  readonly timeoutMs?: number;
  /** Whether an answer may still come. */
  readonly isAwaited?: () => boolean;
}

const { callRequest, callAnswer } = PeerMessageKind;

/** A member that has just started is connected by then. */
const reconnectMs = 1_500;
const textBytesMax = 2 * 1024 * 1024;
/** A message has its kind in this byte. Those with flows are frequent, and are not decoded again. */
const kindAt = 3;

/** Asks other members over the member links, which needs no quorum. A request or its answer may be lost, or come late. */
export class PeerCalls {
  readonly #node: string;
  readonly #dependencies: Dependencies;
  /** By the topic's name. */
  readonly #handlers = new Map<string, (request: string) => Promise<string>>();
  /** By call; null until it is answered. */
  readonly #answers = new Map<string, string | null>();

  constructor(node: string, dependencies: Dependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  start(): void {
    this.#dependencies.consensus.onDirect((bytes) => {
      if (bytes[kindAt] === callRequest || bytes[kindAt] === callAnswer) this.#receive(bytes);
    });
  }

  serve<Request, Answer>(topic: Topic<Request, Answer>, handler: Handler<Request, Answer>): void {
    this.#handlers.set(topic.name, async (request) => {
      const answer = await handler(topic.request.decode(request));
      return answer === undefined ? '' : topic.answer.encode(answer);
    });
  }

  /**
   * @param member it may be this one
   * @returns null if the member has no answer, or if its answer is late or malformed
   */
  async ask<Request, Answer>(
    member: string,
    topic: Topic<Request, Answer>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Answer | null> {
    const text = [topic.name, topic.request.encode(request)].filter(Boolean).join(' ');
    const isOwn = member === this.#node;
    const answer = await (isOwn ? this.#handle(text) : this.#exchange(member, text, options));
    try {
      return answer ? topic.answer.decode(answer) : null;
    } catch {
      return null;
    }
  }

  /** For a request that takes long. It is given up when the member's connection ends. @returns as `ask` */
  async askConnected<Request, Answer>(
    member: string,
    topic: Topic<Request, Answer>,
    request: Request,
    timeoutMs: number,
  ): Promise<Answer | null> {
    const { consensus, clock } = this.#dependencies;
    const isAwaited = (): boolean =>
      member === this.#node ||
      consensus.status().members.some((it) => it.id === member && it.connected);
    await until(clock, isAwaited, { timeoutMs: reconnectMs });
    return await this.ask(member, topic, request, { timeoutMs, isAwaited });
  }

  /** `askConnected` for several members at a time. @returns by member; one without an answer is missing */
  async askAll<Request, Answer>(
    members: readonly string[],
    topic: Topic<Request, Answer>,
    request: Request,
    timeoutMs: number,
  ): Promise<Map<string, Answer>> {
    const answers = await Promise.all(
      members.map((id) => this.askConnected(id, topic, request, timeoutMs)),
    );
    return new Map(answers.flatMap((it, at) => (it === null ? [] : [[members[at]!, it]])));
  }

  async #exchange(member: string, text: string, options: CallOptions): Promise<string | null> {
    const { timeoutMs = 1_000, isAwaited = () => true } = options;
    const id = this.#dependencies.newId();
    this.#answers.set(id, null);
    if (this.#send(member, callRequest, id, text)) {
      const isOver = (): boolean => this.#answers.get(id) !== null || !isAwaited();
      await until(this.#dependencies.clock, isOver, { timeoutMs, lookMs: 5 });
    }
    const answer = this.#answers.get(id);
    this.#answers.delete(id);
    return answer ?? null;
  }

  /** @returns an empty text if this member has no answer */
  async #handle(text: string): Promise<string> {
    const [name = ''] = text.split(' ', 1);
    const [topic, request] = this.#handlers.has(name)
      ? [name, text.slice(name.length + 1)]
      : ['', text];
    try {
      return (await this.#handlers.get(topic)?.(request)) ?? '';
    } catch (error) {
      const details = { topic, error: String(error) };
      this.#dependencies.logger.warn(details, "Could not answer a member's request");
      return '';
    }
  }

  #receive(bytes: Uint8Array): void {
    try {
      const message = decodePeerMessage(bytes);
      if (message === null || message.operations.length > textBytesMax) return;
      const { kind, node, id, operations } = message;
      const text = Buffer.from(operations).toString();
      if (kind === callRequest)
        void this.#handle(text).then((it) => this.#send(node, callAnswer, id, it));
      else if (this.#answers.has(id)) this.#answers.set(id, text);
    } catch (error) {
      if (!(error instanceof CommandFormatError)) throw error;
    }
  }

  #send(to: string, kind: number, id: string, text: string): boolean {
    const operations = Buffer.from(text);
    if (operations.length > textBytesMax) return false;
    const message = encodePeerMessage({ kind, node: this.#node, id, operations });
    return this.#dependencies.consensus.sendDirect(to, message);
  }
}
