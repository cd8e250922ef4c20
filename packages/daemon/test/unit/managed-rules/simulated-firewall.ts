import type { ManualClock } from '../../../../replicator/test/support/manual-clock.ts';
import { type RulesHost, RulesKeeper } from '../../../src/managed-rules/rules-keeper.ts';

export type Mishap = 'power-cut' | 'crash' | 'error';

/** A kernel and a disk in memory, with the real keeper. A ruleset is its id, and each has a table of its own. */
export class SimulatedFirewall {
  /** The rulesets whose tables the kernel has. */
  kernel: string[] = ['site'];
  /** null while raftwalld does not run. */
  keeper: RulesKeeper<string> | null = null;
  isCutOff = false;
  /** It strikes after so many halves of a step: before a step, or just after it. */
  mishap: { readonly kind: Mishap; halfSteps: number } | null = null;
  bootsWith = 'site';
  #wayBack: string | null = null;
  #run = 0;
  readonly #clock: ManualClock;

  constructor(clock: ManualClock) {
    this.#clock = clock;
  }

  start(): void {
    if (this.keeper !== null) return;
    const host = this.#hostOf(this.#run);
    this.keeper = new RulesKeeper({ host, clock: this.#clock, onReturn: () => undefined });
    this.keeper.start().catch(() => this.fail('crash'));
  }

  fail(kind: 'power-cut' | 'crash'): void {
    this.keeper = null;
    this.#run += 1;
    if (kind === 'crash') return;
    this.kernel = [this.bootsWith];
    this.#wayBack = null;
  }

  #hostOf(run: number): RulesHost<string> {
    const step = async <Result>(effect: () => Result): Promise<Result> => {
      await this.#strike(run, true);
      const result = effect();
      await this.#strike(run, false);
      return result;
    };
    const replace = (removed: readonly unknown[], added: string): void => {
      this.kernel = [...this.kernel.filter((it) => it !== added && !removed.includes(it)), added];
    };
    return {
      open: () =>
        step(() => ({
          confirmed: this.bootsWith === 'site' ? null : this.bootsWith,
          wayBack: this.#wayBack,
        })),
      prepare: ({ id }) => step(() => id),
      saveWayBack: (id) =>
        step(() => {
          this.#wayBack = id;
        }),
      load: (id) => step(() => replace([this.bootsWith], id)),
      saveConfirmed: (id) =>
        step(() => {
          this.bootsWith = id;
        }),
      goBack: () => step(() => replace([this.#wayBack], this.bootsWith)),
      removeWayBack: () =>
        step(() => {
          this.#wayBack = null;
        }),
    };
  }

  /** A run that is over never goes on. */
  async #strike(run: number, isBefore: boolean): Promise<void> {
    const mishap = run === this.#run ? this.mishap : null;
    if (mishap !== null) mishap.halfSteps -= 1;
    if (mishap !== null && mishap.halfSteps < 0 && (isBefore || mishap.kind !== 'error')) {
      this.mishap = null;
      if (mishap.kind === 'error') throw new Error('the step has failed');
      this.fail(mishap.kind);
    }
    if (run !== this.#run) await new Promise(() => undefined);
  }
}
