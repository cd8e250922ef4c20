export interface LateAnswerDependencies {
  /** Entries up to this index were committed before this node started; infinite while that is not known. */
  readonly replayedUntil: () => number;
  readonly appliedIndex: () => number;
}

/**
 * The answer to the newest question that may be history. A node that has just started knows too late which entries are: somebody may
 * still wait for an answer to the last one.
 */
export class LateAnswer {
  readonly #dependencies: LateAnswerDependencies;
  #give: (() => void) | null = null;

  constructor(dependencies: LateAnswerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Takes the place of an answer to an older question. */
  postpone(give: () => void): void {
    this.#give = give;
  }

  /** Gives it as soon as the history is over. */
  check(): void {
    const { appliedIndex, replayedUntil } = this.#dependencies;
    if (this.#give === null || appliedIndex() < replayedUntil()) return;
    this.#give();
    this.#give = null;
  }
}
