import type { Clock, Consensus } from '../../base/ports.ts';
import { until } from '../../base/tasks.ts';
import type { ClusterState } from '../log/cluster-state.ts';
import { CommandKind, encodeCommand } from '../log/command.ts';

export interface RollCallOptions {
  readonly node: string;
  readonly kernelIncarnation: string;
  /** How long members in contact are waited for. */
  readonly answerMs: number;
}

export interface RollCallDependencies {
  readonly consensus: Consensus;
  readonly state: ClusterState;
  readonly clock: Clock;
}

/**
 * Rule K9: before a node whose own kernel has never been in sync activates, every member in contact says which kernel it has
 * now. What is committed of them may be of a kernel that is gone: after a power cut of all machines nobody has the flows
 * of the table any more, and nobody may raise them.
 */
export class RollCall {
  readonly #options: RollCallOptions;
  readonly #dependencies: RollCallDependencies;
  #calledIndex = 0;

  constructor(options: RollCallOptions, dependencies: RollCallDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /**
   * Asks the members for their kernels, unless this kernel has been in sync.
   *
   * @returns log index behind which the members' kernels are known, 0 if that does not matter.
   * @throws {Error} If the call cannot be committed.
   */
  async run(): Promise<number> {
    const { node, kernelIncarnation, answerMs } = this.#options;
    const { consensus, state, clock } = this.#dependencies;
    if (state.hasSynced(node, kernelIncarnation)) return 0;
    await consensus.propose(encodeCommand({ kind: CommandKind.rollCall, node }));
    await until(clock, () => this.#isComplete(), { timeoutMs: answerMs });
    return this.#calledIndex;
  }

  /** A roll call is applied. */
  onApplied(node: string, index: number): void {
    if (node === this.#options.node) this.#calledIndex = index;
  }

  /**
   * One running kernel that has been in sync is enough. A follower also waits for an unreachable member that was in sync,
   * because that member may still be connected to the leader.
   */
  #isComplete(): boolean {
    const { node, kernelIncarnation } = this.#options;
    const { consensus, state } = this.#dependencies;
    const rollCallIndex = this.#calledIndex;
    if (state.hasSyncedKernel({ node, kernelIncarnation, rollCallIndex })) return true;
    const { role, members } = consensus.status();
    return members.every(({ id, reachable }) => {
      const said = state.member(id);
      const isAwaited = reachable || (role !== 'leader' && said?.synced === true);
      return id === node || !isAwaited || (said?.announcedIndex ?? 0) > rollCallIndex;
    });
  }
}
