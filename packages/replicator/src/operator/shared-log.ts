import { proposeRequest } from '../cluster/calls/propose-request.ts';
import { throughLog } from '../cluster/calls/quorum.ts';
import { CommandKind } from '../cluster/log/command.ts';
import type { SetBatch } from '../cluster/log/sets/set-table.ts';
import type { SettingsRevision } from '../cluster/log/settings-history.ts';
import type { AdministeredNode } from './member/administered-node.ts';

/** The daemon's way into the log, for the cluster settings and the sets. */
export class SharedLog {
  readonly #node: AdministeredNode;

  constructor(node: AdministeredNode) {
    this.#node = node;
  }

  /** @returns false if another revision came first */
  async commitSettings(settings: SettingsRevision): Promise<boolean> {
    const outcome = await throughLog(
      proposeRequest({ kind: CommandKind.settings, settings }, this.#log),
    );
    return outcome.kind !== 'refused';
  }

  async commitSets(batch: SetBatch): Promise<void> {
    await proposeRequest({ kind: CommandKind.sets, batch }, this.#log);
  }

  /** Answers `ask`. Questions and answers are JSON. */
  serve<Question>(topic: string, answer: (question: Question) => Promise<unknown>): void {
    this.#node.parts.questions.serveRead(topic, async (body) => encode(await answer(decode(body))));
  }

  /** @returns by member; one that did not answer in time is missing */
  async ask<Answer>(
    members: readonly string[],
    topic: string,
    question: unknown,
  ): Promise<Map<string, Answer>> {
    const answers = await throughLog(
      this.#node.parts.questions.ask(members, topic, encode(question)),
    );
    return new Map([...answers].map(([id, body]) => [id, decode<Answer>(body)]));
  }

  get #log(): Parameters<typeof proposeRequest>[1] {
    return { ...this.#node.dependencies, ...this.#node.parts };
  }
}

function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

function decode<Value>(body: Uint8Array): Value {
  return JSON.parse(Buffer.from(body).toString());
}
