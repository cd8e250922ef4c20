import type { NodeStatus } from '@raftwall/replicator';
import { coalesced } from '../runtime/pacing.ts';
import type { Unconfirmed } from './rules-topics.ts';

export interface PendingChangeDependencies {
  readonly ask: () => Promise<Unconfirmed | null>;
  readonly reachable: () => readonly string[];
  /** The id of the newest ruleset in the log. */
  readonly confirmed: () => string | undefined;
}

/** The unconfirmed change, for the status of any member. A cluster without one sends no messages for it. */
export class PendingChange {
  /** Asks the firewalls. */
  readonly refresh: () => Promise<void>;
  readonly #dependencies: PendingChangeDependencies;
  #known: (Unconfirmed & { readonly deadlineMs: number }) | null = null;
  #reachable = '';

  constructor(dependencies: PendingChangeDependencies) {
    this.#dependencies = dependencies;
    this.refresh = coalesced(async () => {
      const change = await dependencies.ask();
      this.#known = change && { ...change, deadlineMs: performance.now() + change.leftMs };
    });
  }

  get status(): NonNullable<NodeStatus['unconfirmedRules']> | null {
    if (this.#known === null) return null;
    const { id, by, message = null, deadlineMs } = this.#known;
    const leftMs = deadlineMs - performance.now();
    if (leftMs <= 0 || id === this.#dependencies.confirmed()) return null;
    return { by, message, secondsLeft: Math.floor(leftMs / 1_000) };
  }

  /** A member that was away may have missed the start of a change. */
  poll(): void {
    const reachable = this.#dependencies.reachable().join();
    if (this.#known !== null || reachable !== this.#reachable) void this.refresh();
    this.#reachable = reachable;
  }
}
