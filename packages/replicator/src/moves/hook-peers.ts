import type { Clock } from '../base/ports.ts';
import type { Questions } from '../cluster/calls/questions.ts';

/** The state of a node's `take`, as of the question's place in the log. */
export interface TakeState {
  /** It has succeeded in the current epoch. */
  readonly hasTaken: boolean;
  /** It runs now. */
  readonly isTaking: boolean;
  /** The node is active, and its last `take` is still to finish. */
  readonly isPending: boolean;
}

export interface HookPeersDependencies {
  readonly questions: Pick<Questions, 'ask' | 'serve'>;
  readonly clock: Clock;
  /** @param takeAgeMs How long ago the asking node's last `take` ended. */
  readonly answer: (takeAgeMs: number) => TakeState;
}

const topic = 'hook';

/** The questions between the hooks of two nodes. */
export class HookPeers {
  readonly #dependencies: HookPeersDependencies;

  constructor(dependencies: HookPeersDependencies) {
    this.#dependencies = dependencies;
    dependencies.questions.serve(topic, async (body) => {
      const ageMs = Buffer.from(body).readDoubleBE();
      const { hasTaken, isTaking, isPending } = dependencies.answer(ageMs);
      return Uint8Array.from([hasTaken, isTaking, isPending], Number);
    });
  }

  /** @returns null without an answer within `timeoutMs` */
  async ask(node: string, takeAgeMs: number, timeoutMs: number): Promise<TakeState | null> {
    const { questions, clock } = this.#dependencies;
    const body = Buffer.alloc(8);
    body.writeDoubleBE(takeAgeMs);
    const answer = await new Promise<Uint8Array | undefined>((resolve) => {
      const cancel = clock.setTimer(timeoutMs, () => resolve(undefined));
      void questions
        .ask([node], topic, body)
        .then(
          (all) => resolve(all.get(node)),
          () => resolve(undefined),
        )
        .finally(cancel);
    });
    if (answer === undefined) return null;
    return { hasTaken: answer[0] === 1, isTaking: answer[1] === 1, isPending: answer[2] === 1 };
  }
}
