import { pause } from '../../base/tasks.ts';
import { isUp } from '../../health/facts/own-plans.ts';
import type { NodeStatus } from '../../views/status.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import type { StatusBoard } from '../status/status-board.ts';

/** Work that was announced before this run of the daemon. */
export interface StoredMaintenance {
  readonly remainingMs: number;
  readonly hasRebooted: boolean;
}

/** Keeps a drain for the next run of the daemon. */
export interface DrainStore {
  /** As it was at the start. */
  readonly maintenance: StoredMaintenance | null;
  /** @param forMs null for a drain without a deadline */
  keep(forMs: number | null): Promise<void>;
  clear(): Promise<void>;
}

export interface DrainTermDependencies {
  readonly board: StatusBoard;
  readonly store: DrainStore | undefined;
  readonly undrain: () => void;
}

/** The next health check has sent the announcement to the other members by then. */
const announceMs = 600;

/** How long a drain of this node lasts beyond a restart: until `undrain`, or for the time of announced work. */
export class DrainTerm {
  readonly #node: AdministeredNode;
  readonly #dependencies: DrainTermDependencies;
  /** What ends the maintenance, apart from `undrain`. null if there is none. */
  #awaited: 'deadline' | 'deadline-or-ready' | null = null;

  constructor(node: AdministeredNode, dependencies: DrainTermDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    const stored = dependencies.store?.maintenance;
    if (!stored) return;
    this.#announce(stored.remainingMs);
    this.#awaited = stored.hasRebooted ? 'deadline-or-ready' : 'deadline';
  }

  get isMaintenance(): boolean {
    return this.#awaited !== null;
  }

  async keepUntilUndrain(): Promise<void> {
    await this.#dependencies.store?.keep(null);
    this.#endMaintenance();
  }

  /** Resolves when the firewall may be switched off. */
  async keepFor(durationMs: number): Promise<void> {
    // The deadline of earlier work must not end the drain while the new one is stored.
    this.#announce(durationMs);
    this.#awaited = 'deadline';
    await this.#dependencies.store?.keep(durationMs);
    await pause(this.#node.dependencies.clock, announceMs);
  }

  async clear(): Promise<void> {
    await this.#dependencies.store?.clear();
    this.#endMaintenance();
  }

  /** Ends the maintenance when it is due. */
  check(status: NodeStatus): void {
    if (this.#awaited === null) return;
    const { board, store, undrain } = this.#dependencies;
    const { dependencies, events } = this.#node;
    const isBack = this.#awaited === 'deadline-or-ready' && isUp(status);
    const isOverdue = board.maintenance.remainingMs(status.node, dependencies.clock.nowMs()) === 0;
    if (!isBack && !isOverdue) return;
    this.#endMaintenance();
    undrain();
    events.noteAction({ kind: 'maintenance-ended', atMs: Date.now(), isBack });
    // If the file stays, the next start finds the same reason to end the maintenance.
    store
      ?.clear()
      .catch((err) => dependencies.logger.warn({ err }, 'Could not remove the drain marker'));
  }

  #endMaintenance(): void {
    this.#announce(0);
    this.#awaited = null;
  }

  #announce(remainingMs: number): void {
    const { options, dependencies } = this.#node;
    this.#dependencies.board.maintenance.set(options.node, remainingMs, dependencies.clock.nowMs());
  }
}
