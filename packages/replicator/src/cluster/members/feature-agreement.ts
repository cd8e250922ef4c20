import type { ConsensusStatus } from '../../base/ports.ts';
import { CommandKind, encodeCommand } from '../log/command.ts';
import { ownFeatureLevel, previousFeatureLevel } from '../log/feature-level.ts';
import type { NodeContext } from '../log/node-context.ts';

/** The members that run have announced their levels by then. */
const announceMs = 2_000;

/** Raises the cluster's feature level to the highest one that all members support (ADR 5). */
export class FeatureAgreement {
  readonly #dependencies: NodeContext;
  /** Since when this node has had a quorum, and the level has been too low. */
  #waitingSinceMs: number | null = null;

  constructor(dependencies: NodeContext) {
    this.#dependencies = dependencies;
  }

  check({ role, quorum, members }: ConsensusStatus): void {
    const { state, clock, tasks } = this.#dependencies;
    if (state.featureLevel >= ownFeatureLevel || !quorum) {
      this.#waitingSinceMs = null;
      return;
    }
    this.#waitingSinceMs ??= clock.nowMs();
    const announced = members.map(({ id }) => state.member(id)?.featureLevel ?? 0);
    const agreed = role === 'leader' ? Math.min(ownFeatureLevel, ...announced) : 0;
    // A member that has never started announces nothing, but the handshake admits it only with the previous release's level.
    const hasWaited = clock.nowMs() - this.#waitingSinceMs >= announceMs;
    const level = Math.max(agreed, hasWaited ? previousFeatureLevel : 0);
    if (level > state.featureLevel) tasks.run('feature', () => this.#raise(level));
  }

  async #raise(level: number): Promise<void> {
    const { consensus, logger } = this.#dependencies;
    logger.info({ featureLevel: level }, 'All members support a higher feature level; raising it');
    await consensus.propose(encodeCommand({ kind: CommandKind.feature, level }));
  }
}
