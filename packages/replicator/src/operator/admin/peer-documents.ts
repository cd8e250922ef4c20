import { randomUUID } from 'node:crypto';
import { CommandFormatError } from '../../errors.ts';
import type { Clock, Consensus } from '../../ports.ts';
import {
  decodePeerMessage,
  encodePeerMessage,
  PeerMessageKind,
} from '../../table/relay/messages.ts';
import { until } from '../../tasks.ts';

export interface PeerDocumentsDependencies {
  readonly consensus: Pick<Consensus, 'sendDirect' | 'onDirect'>;
  readonly clock: Clock;
}

/** This member's document of that name, if the reader has one. */
type Reader = (name: string) => Promise<string> | string | undefined;

const { documentRequest, document } = PeerMessageKind;

const documentBytesMax = 2 * 1024 * 1024;
/** A message has its kind in this byte. Those with flows are frequent, and are not decoded again. */
const kindAt = 3;

/** Reads named texts from other members, beside the log. It needs no quorum. */
export class PeerDocuments {
  readonly #node: string;
  readonly #dependencies: PeerDocumentsDependencies;
  readonly #readers: Reader[] = [];
  /** By request; null until it is answered. */
  readonly #answers = new Map<string, string | null>();

  constructor(node: string, dependencies: PeerDocumentsDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    dependencies.consensus.onDirect?.((bytes) => {
      if (bytes[kindAt] === documentRequest || bytes[kindAt] === document) this.#receive(bytes);
    });
  }

  serve(reader: Reader): void {
    this.#readers.push(reader);
  }

  /** @returns null if the member lacks the document, or did not answer in time */
  async fetch(member: string, name: string, timeoutMs = 1_000): Promise<string | null> {
    return (await this.request(member, name, timeoutMs)) || null;
  }

  /**
   * @param isAwaited whether an answer may still come
   * @returns an empty text if the member lacks the document, and null if it did not answer
   */
  async request(
    member: string,
    name: string,
    timeoutMs: number,
    isAwaited: () => boolean = () => true,
  ): Promise<string | null> {
    if (member === this.#node) return await this.#read(name);
    const id = randomUUID();
    this.#answers.set(id, null);
    if (this.#send(member, documentRequest, id, name)) {
      const isOver = (): boolean => this.#answers.get(id) !== null || !isAwaited();
      await until(this.#dependencies.clock, isOver, { timeoutMs, lookMs: 5 });
    }
    const answer = this.#answers.get(id);
    this.#answers.delete(id);
    return answer ?? null;
  }

  async #read(name: string): Promise<string> {
    for (const reader of this.#readers) {
      const text = reader(name);
      if (text !== undefined) return await text;
    }
    return '';
  }

  #receive(bytes: Uint8Array): void {
    try {
      const message = decodePeerMessage(bytes);
      if (message === null || message.operations.length > documentBytesMax) return;
      const { kind, node, id, operations } = message;
      const text = Buffer.from(operations).toString();
      if (kind === documentRequest)
        void this.#read(text).then((it) => this.#send(node, document, id, it));
      else if (this.#answers.has(id)) this.#answers.set(id, text);
    } catch (error) {
      if (!(error instanceof CommandFormatError)) throw error;
    }
  }

  #send(to: string, kind: number, id: string, text: string): boolean {
    const operations = Buffer.from(text);
    if (operations.length > documentBytesMax) return false;
    const message = encodePeerMessage({ kind, node: this.#node, id, operations });
    return this.#dependencies.consensus.sendDirect?.(to, message) ?? false;
  }
}
