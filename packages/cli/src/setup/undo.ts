import { CommandError } from '../errors.ts';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** The way back from the steps taken so far. */
export class Undo {
  readonly #steps: { readonly what: string; readonly run: () => Promise<unknown> }[] = [];

  /** @param what For an operator who has to do it by hand, such as `restore FILE`. */
  add(what: string, run: () => Promise<unknown>): void {
    this.#steps.push({ what, run });
  }

  /** Goes back, the last step first. It stops at a step that fails, because the earlier ones may depend on it. @returns what is left */
  async run(): Promise<readonly string[]> {
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step.run();
      } catch (error) {
        const rest = this.#steps.map(({ what }) => what).reverse();
        return [`${step.what} (${(error as Error).message})`, ...rest];
      }
    }
    return [];
  }
}

/**
 * Runs `work`, and undoes its steps if it fails or the process gets a signal.
 * @param undone For the operator, after a complete undo.
 * @throws {CommandError} With the cause, and with what could not be undone.
 */
export async function allOrNothing<Result>(
  work: (undo: Undo, signal: AbortSignal) => Promise<Result>,
  undone = 'Everything is as it was before. You can run the command again.',
): Promise<Result> {
  const [undo, stop] = [new Undo(), new AbortController()];
  const onSignal = (): void => stop.abort();
  // The terminal may be gone, as after a broken ssh connection.
  const ignore = (): void => undefined;
  process.stderr.on('error', ignore);
  for (const signal of signals) process.on(signal, onSignal);
  try {
    return await work(undo, stop.signal);
  } catch (cause) {
    const message = stop.signal.aborted ? 'interrupted' : (cause as Error).message;
    const advice = cause instanceof CommandError ? `${cause.next}\n` : '';
    const left = await undo.run();
    const next =
      left.length === 0
        ? undone
        : `Not everything could be undone. Run the command again to finish the setup, or do this by hand:\n  ${left.join('\n  ')}`;
    throw new CommandError(message, advice + next, { cause });
  } finally {
    for (const signal of signals) process.off(signal, onSignal);
    process.stderr.off('error', ignore);
  }
}
