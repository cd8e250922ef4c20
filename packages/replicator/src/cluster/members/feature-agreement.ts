import type { ConsensusStatus } from '../../base/ports.ts';
import { CommandKind, encodeCommand } from '../log/command.ts';
import { commonFeatureLevel, ownFeatureLevel } from '../log/feature-level.ts';
import type { NodeContext } from '../log/node-context.ts';

/** What members say at their start has come through by then. */
const askAfterMs = 2_000;

/**
 * The leader raises the cluster's feature level when every member of the configuration has said that it knows it (ADR 5). A member that ran an
 * older program has not kept what others said of their levels: they are asked once by a new leader.
 */
export class FeatureAgreement {
  readonly #options: { readonly node: string };
  readonly #dependencies: NodeContext;
  /** The term that this node leads, and since when. */
  #reign: { readonly term: number; readonly sinceMs: number; hasAsked: boolean } | null = null;
  /** Since when this node has had a quorum, and a level below the common one. */
  #belowCommonSinceMs: number | null = null;

  constructor(options: { readonly node: string }, dependencies: NodeContext) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  check({ role, quorum, term, members }: ConsensusStatus): void {
    const { consensus, state, clock, tasks } = this.#dependencies;
    if (state.featureLevel >= ownFeatureLevel) return;
    this.#requireCommonLevel(quorum);
    if (role !== 'leader' || !quorum) {
      this.#reign = null;
      return;
    }
    if (this.#reign?.term !== term) {
      this.#reign = { term, sinceMs: clock.nowMs(), hasAsked: false };
    }
    const levels = members.map(({ id }) => state.member(id)?.featureLevel ?? 0);
    const level = Math.min(ownFeatureLevel, ...levels);
    if (level > state.featureLevel) tasks.run('feature', () => this.#raise(level));
    else if (!this.#reign.hasAsked && clock.nowMs() - this.#reign.sinceMs >= askAfterMs) {
      this.#reign.hasAsked = true;
      const { node } = this.#options;
      const command = encodeCommand({ kind: CommandKind.rollCall, node });
      tasks.run('roll-call', () => consensus.propose(command));
    }
  }

  /**
   * A member that has never started keeps the level at 0. This release writes entries of the common level all the same, and
   * the previous one stores and steers wrongly below it. The leader may run that release, so any member raises the level.
   */
  #requireCommonLevel(hasQuorum: boolean): void {
    const { state, clock, tasks } = this.#dependencies;
    const isBelow = hasQuorum && state.featureLevel < commonFeatureLevel;
    this.#belowCommonSinceMs = isBelow ? (this.#belowCommonSinceMs ?? clock.nowMs()) : null;
    if (this.#belowCommonSinceMs === null) return;
    if (clock.nowMs() - this.#belowCommonSinceMs >= askAfterMs)
      tasks.run('feature', () => this.#raise(commonFeatureLevel));
  }

  async #raise(level: number): Promise<void> {
    const { consensus, logger } = this.#dependencies;
    logger.info({ featureLevel: level }, 'All members support a higher feature level; raising it');
    await consensus.propose(encodeCommand({ kind: CommandKind.feature, level }));
  }
}
