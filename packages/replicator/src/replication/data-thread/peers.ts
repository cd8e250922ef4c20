import type { DataContext } from './context.ts';
import {
  type DataMessage,
  encodeDataMessage,
  MessageFlag,
  MessageKind,
} from './messages/peer-message.ts';
import { RecordWriter } from './messages/record-list.ts';
import type { Pending } from './records/pending.ts';

/** `answer` is null if the request could not be sent. */
export type OnAnswer = (from: string, answer: DataMessage | null) => void;

type Body = RecordWriter | Uint8Array;

/** The most requests that wait for answers. Beyond this number the oldest one is forgotten, and its answers are ignored. */
const requestsMax = 4_096;

/** Sends messages to the firewalls, this one included, and matches their answers to the requests. */
export class Peers {
  readonly #context: DataContext;
  readonly #toSelf: (bytes: Uint8Array) => void;
  readonly #writer = new RecordWriter();
  readonly #linked = new Set<string>();
  readonly #requests = new Map<number, { left: number; readonly onAnswer: OnAnswer }>();
  readonly #answeredAtMs = new Map<string, number>();
  /** The id of the last request. It starts at a random value, so that an answer to an earlier run of this daemon matches no new request. */
  #lastId: number;

  constructor(context: DataContext, toSelf: (bytes: Uint8Array) => void) {
    this.#context = context;
    this.#toSelf = toSelf;
    this.#lastId = Math.floor(context.setup.random() * 2 ** 30);
  }

  /** @param records at most `recordsMax` */
  sendState(to: readonly string[], records: readonly Pending[], onAnswer?: OnAnswer): void {
    for (const it of records) this.#context.records.writeTo(this.#writer, it);
    this.request(to, MessageKind.state, 0, this.#writer, onAnswer);
  }

  /** Asks the active node to commit at once the flow changes that it has received so far. */
  urge(active: string): void {
    this.request([active], MessageKind.state, MessageFlag.urgent, this.#writer);
  }

  request(
    to: readonly string[],
    kind: number,
    flags: number,
    body: Body,
    onAnswer?: OnAnswer,
  ): void {
    const id = onAnswer && to.length > 0 ? this.#await(to.length, onAnswer) : 0;
    const bytes = this.#encode(kind, flags, id, body);
    for (const peer of to) this.#send(peer, bytes, id);
  }

  answer({ from, id }: DataMessage, body: Body): void {
    const flags = this.#context.settings.isInSync ? MessageFlag.inSync : 0;
    this.#send(from, this.#encode(MessageKind.answer, flags, id, body), 0);
  }

  /** When the firewall last answered a request. */
  answeredAtMs(id: string): number {
    return this.#answeredAtMs.get(id) ?? Number.NEGATIVE_INFINITY;
  }

  onAnswer(id: number, from: string, answer: DataMessage | null): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    if (answer !== null) this.#answeredAtMs.set(from, this.#context.nowMs);
    request.left -= 1;
    if (request.left === 0) this.#requests.delete(id);
    request.onAnswer(from, answer);
  }

  #await(left: number, onAnswer: OnAnswer): number {
    this.#lastId = (this.#lastId % 2 ** 30) + 1;
    this.#requests.set(this.#lastId, { left, onAnswer });
    if (this.#requests.size > requestsMax)
      this.#requests.delete(this.#requests.keys().next().value!);
    return this.#lastId;
  }

  #encode(kind: number, flags: number, id: number, body: Body): Uint8Array {
    const { options, generations, index } = this.#context;
    return encodeDataMessage(
      { kind, flags, id, from: options.node, clock: generations.now, index },
      body,
    );
  }

  #send(to: string, bytes: Uint8Array, id: number): void {
    const { options, ports, feed } = this.#context;
    if (to === options.node) this.#toSelf(bytes);
    else if (!ports.sendToPeer?.(to, bytes)) {
      this.#linked.delete(to);
      feed.post({ kind: 'send', to, bytes, id });
    } else if (!this.#linked.has(to)) {
      this.#linked.add(to);
      feed.post({ kind: 'linked', to });
    }
  }
}
