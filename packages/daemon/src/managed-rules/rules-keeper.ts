import { type Clock, Turns } from '@raftwall/replicator';
import { messageOf } from '../runtime/failure-text.ts';
import type { Ruleset } from './ruleset.ts';

/** The kernel and the disk of one firewall. Each step happens completely or not at all. */
export interface RulesHost<Plan> {
  /** The ids that the disk has. A way back from an earlier boot does not count. */
  open(): Promise<{ readonly confirmed: string | null; readonly wayBack: string | null }>;
  /** Changes nothing, and may run beside the other steps. @throws {Error} If the ruleset would not load. */
  prepare(ruleset: Ruleset): Promise<Plan>;
  /** If an earlier way back is still saved, this one leads there too. */
  saveWayBack(plan: Plan): Promise<void>;
  load(plan: Plan): Promise<void>;
  /** The next boot loads it. */
  saveConfirmed(plan: Plan): Promise<void>;
  /** Loads the rules from before the saved way back. It may be repeated. */
  goBack(): Promise<void>;
  removeWayBack(): Promise<void>;
}

/** A ruleset on its way to all firewalls. */
export interface RulesChange {
  readonly ruleset: Ruleset;
  /** The id of the confirmed ruleset that it follows. */
  readonly base: string | null;
  readonly by: string;
  /** For the history, such as `apply`. */
  readonly action?: string;
  readonly message?: string;
  /** It stays in force whatever the evidence shows. */
  readonly isForced?: boolean;
}

export interface UnconfirmedChange {
  readonly change: RulesChange;
  /** All that were to load it. */
  readonly firewalls: readonly string[];
  readonly leftMs: number;
}

export type ReturnCause = 'deadline' | 'cancelled' | 'superseded' | 'restart';

export interface RulesKeeperDependencies<Plan> {
  readonly host: RulesHost<Plan>;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly onReturn: (cause: ReturnCause) => void;
}

interface Checked<Plan> {
  readonly change: RulesChange;
  readonly plan: Plan;
  readonly atMs: number;
}

type State<Plan> =
  /** The kernel has the confirmed rules, or the operator's own. */
  | { readonly name: 'settled' }
  /** The kernel has the change until the deadline. */
  | ({
      readonly name: 'unconfirmed';
      readonly deadlineMs: number;
      readonly firewalls: readonly string[];
    } & Checked<Plan>)
  /** The log and the kernel have the change, and the disk lacks it. */
  | { readonly name: 'saving'; readonly id: string; readonly plan: Plan }
  /** The kernel may have rules that must go. */
  | { readonly name: 'returning'; readonly cause: ReturnCause };

/** A checked change keeps others away for so long, because its member may have died. */
const reservationMs = 20_000;
const retryMs = { settle: 1_000, follow: 5_000 } as const;

/**
 * Decides which ruleset one firewall runs. The log has only confirmed rulesets, so a firewall needs no other member to undo a change,
 * and any disagreement ends with the newest ruleset of the log. It does no I/O of its own.
 */
export class RulesKeeper<Plan> {
  /** The id of the ruleset that the next boot loads. */
  confirmed: string | null = null;
  /** Why the kernel or the disk lacks the rules that they should have. */
  error: string | null = null;
  readonly #dependencies: RulesKeeperDependencies<Plan>;
  readonly #turns = new Turns();
  /** They have a queue of their own, so that an undo never waits for one. */
  readonly #dryRuns = new Turns();
  #state: State<Plan> = { name: 'settled' };
  #checked: Checked<Plan> | null = null;
  #failed: { readonly id: string; readonly atMs: number } | null = null;
  #cancelTimer: () => void = () => undefined;
  #isStopped = false;

  constructor(dependencies: RulesKeeperDependencies<Plan>) {
    this.#dependencies = dependencies;
  }

  get unconfirmed(): UnconfirmedChange | null {
    const state = this.#state;
    if (state.name !== 'unconfirmed') return null;
    const leftMs = Math.max(0, state.deadlineMs - this.#dependencies.clock.nowMs());
    return { change: state.change, firewalls: state.firewalls, leftMs };
  }

  /** Runs the work unless a change is in the kernel, and keeps changes away meanwhile. */
  whenSettled(work: () => Promise<void>): Promise<void> {
    return this.#turns.take(async () => {
      if (this.#state.name === 'settled') await work();
    });
  }

  /** Undoes the change that the last run has left. */
  start(): Promise<void> {
    return this.#turns.take(async () => {
      const { host } = this.#dependencies;
      const { confirmed, wayBack } = await host.open();
      this.confirmed = confirmed;
      if (wayBack === null) return;
      if (wayBack === confirmed) return await host.removeWayBack();
      await this.#return('restart');
    });
  }

  /** Nothing would undo a change after this, so it is undone now. */
  stop(): Promise<void> {
    return this.#turns.take(async () => {
      this.#isStopped = true;
      if (this.#state.name === 'unconfirmed') await this.#return('restart');
      this.#cancelTimer();
    });
  }

  /** @param isDryRun otherwise `load` may follow @throws {Error} If it cannot be loaded now. */
  check(change: RulesChange, isDryRun: boolean): Promise<Plan> {
    const { host, clock } = this.#dependencies;
    if (isDryRun) return this.#dryRuns.take(() => host.prepare(change.ruleset));
    return this.#turns.take(async () => {
      this.#requireIdle();
      const plan = await host.prepare(change.ruleset);
      this.#checked = { change, plan, atMs: clock.nowMs() };
      return plan;
    });
  }

  /** Loads the checked change, until it is confirmed or the time is over. @throws {Error} If it is not loaded. */
  load(id: string, firewalls: readonly string[], forMs: number): Promise<void> {
    return this.#turns.take(async () => {
      const checked = this.#takeChecked(id);
      await this.#load(checked.plan);
      if (this.#state.name === 'returning') this.error = null;
      const deadlineMs = this.#dependencies.clock.nowMs() + forMs;
      this.#state = { name: 'unconfirmed', deadlineMs, firewalls, ...checked };
      this.#cancelTimer();
      this.#settleAfter(forMs);
    });
  }

  /** Never rejects. */
  cancel(id: string): Promise<void> {
    return this.#turns.take(async () => {
      if (this.#checked?.change.ruleset.id === id) this.#checked = null;
      if (this.unconfirmed?.change.ruleset.id === id) await this.#return('cancelled');
    });
  }

  /** Call it regularly. It never rejects. @param newest gives the ruleset of a log that has caught up */
  follow(newest: () => Ruleset | null): Promise<void> {
    return this.#turns.take(async () => {
      const ruleset = newest();
      if (ruleset === null || this.#isStopped) return;
      const state = this.#state;
      if (state.name === 'unconfirmed') {
        if (ruleset.id === state.change.ruleset.id) return await this.#keep(ruleset.id, state.plan);
        if (ruleset.id === state.change.base || ruleset.id === this.confirmed) return;
        await this.#return('superseded');
      }
      if (this.#isDue(ruleset)) await this.#catchUp(ruleset);
    });
  }

  #isDue({ id }: Ruleset): boolean {
    if (this.#state.name === 'unconfirmed' || this.#state.name === 'saving') return false;
    const nowMs = this.#dependencies.clock.nowMs();
    const hasJustFailed = this.#failed?.id === id && nowMs < this.#failed.atMs + retryMs.follow;
    // A checked change may be the repair.
    if (hasJustFailed || (this.#failed?.id === id && this.#isReserved)) return false;
    return id !== this.confirmed;
  }

  get #isReserved(): boolean {
    const nowMs = this.#dependencies.clock.nowMs();
    return this.#checked !== null && nowMs < this.#checked.atMs + reservationMs;
  }

  #requireIdle(): void {
    const state = this.#state;
    if (this.#isStopped) throw new Error('raftwalld is stopping');
    if (state.name === 'unconfirmed')
      throw new Error(
        `the rules of ${state.change.by} are not confirmed yet. First run raftwall rules confirm, or raftwall rules cancel`,
      );
    // After an undo that fails, a new change may be the repair.
    if (state.name === 'saving') throw new Error(`the last change is not finished: ${this.error}`);
    if (this.#isReserved) throw new Error(`${this.#checked!.change.by} is changing the rules`);
  }

  #takeChecked(id: string): Checked<Plan> {
    const checked = this.#checked;
    if (checked?.change.ruleset.id !== id)
      throw new Error('another change or a restart has come between the check and the load');
    this.#checked = null;
    this.#requireIdle();
    return checked;
  }

  async #catchUp(ruleset: Ruleset): Promise<void> {
    const { host, clock } = this.#dependencies;
    try {
      const plan = await host.prepare(ruleset);
      // Its plan was made for the rules that are replaced now.
      this.#checked = null;
      await this.#load(plan);
      await this.#keep(ruleset.id, plan);
    } catch (error) {
      this.error = messageOf(error);
      this.#failed = { id: ruleset.id, atMs: clock.nowMs() };
    }
  }

  async #load(plan: Plan): Promise<void> {
    const { host } = this.#dependencies;
    await host.saveWayBack(plan);
    try {
      await host.load(plan);
    } catch (error) {
      if (this.#state.name !== 'returning') await host.removeWayBack();
      throw error;
    }
  }

  async #keep(id: string, plan: Plan): Promise<void> {
    this.#state = { name: 'saving', id, plan };
    this.#failed = null;
    await this.#settle();
  }

  async #return(cause: ReturnCause): Promise<void> {
    this.#state = { name: 'returning', cause };
    await this.#settle();
  }

  /** Takes the steps to the state `settled`, and tries again after a failure. */
  async #settle(): Promise<void> {
    const { host, onReturn } = this.#dependencies;
    const state = this.#state;
    this.#cancelTimer();
    try {
      if (state.name === 'saving') {
        await host.saveConfirmed(state.plan);
        this.confirmed = state.id;
      } else await host.goBack();
      await host.removeWayBack();
    } catch (error) {
      this.error = messageOf(error);
      return this.#settleAfter(retryMs.settle);
    }
    this.#state = { name: 'settled' };
    this.error = null;
    if (state.name === 'returning') onReturn(state.cause);
  }

  #settleAfter(delayMs: number): void {
    const state = this.#state;
    const settle = async (): Promise<void> => {
      if (this.#state !== state || this.#isStopped) return;
      await (state.name === 'unconfirmed' ? this.#return('deadline') : this.#settle());
    };
    const { clock } = this.#dependencies;
    this.#cancelTimer = clock.setTimer(delayMs, () => void this.#turns.take(settle));
  }
}
