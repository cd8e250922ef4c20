import { CaptureState } from '../command/command.ts';
import type { VrrpMode } from '../options.ts';
import type { Activity, Clock } from '../ports.ts';
import type { ClusterState, GroupState } from '../state/cluster-state.ts';

export interface ActiveWatchOptions {
  readonly node: string;
  readonly group: string;
  readonly vrrpMode: VrrpMode | null;
  readonly quorumLostMs: number;
  /** A MASTER that regains the quorum has activated within this time. */
  readonly activationMs: number;
}

export interface ActiveWatchDependencies {
  readonly state: ClusterState;
  readonly activity: Activity;
  readonly clock: Clock;
}

/** From this feature level on, an active node's heartbeats have a `CaptureState`. */
const reportingLevel = 2;

/** What a standby knows of whether the log has all flows of the active node's kernel (rule V1). */
export class ActiveWatch {
  readonly #options: ActiveWatchOptions;
  readonly #dependencies: ActiveWatchDependencies;
  #hasGap = false;
  /** The newest log index at which the active node's kernel was in the log. */
  #completeIndex = 0;
  #quorumSeenMs = Number.NEGATIVE_INFINITY;
  #quorumSinceMs = Number.POSITIVE_INFINITY;

  constructor(options: ActiveWatchOptions, dependencies: ActiveWatchDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** The reason not to be ready while another node is active and has a gap; else null. */
  get gap(): string | null {
    const active = this.#otherActive;
    if (active === null || !this.#hasGap) return null;
    return `the active node ${active} is still writing the flows of its kernel to the log`;
  }

  /** The reason not to be ready while `completeAfter` gives null. */
  get awaited(): string {
    const active = this.#otherActive;
    if (active === null) return 'no node is active; waiting for a MASTER to activate';
    return `waiting for the active node ${active} to confirm that all its flows are in the log`;
  }

  /**
   * @param index a commit index that the leader named after this node began to catch up
   * @returns the index, no lower than that, up to which a kernel must follow the log to have the active node's flows; null if not yet known
   */
  completeAfter(index: number): number | null {
    if (this.#otherActive === null) return this.#isActivationLikely ? null : index;
    return this.#completeIndex > index ? this.#completeIndex : null;
  }

  /** At a pace. */
  noteQuorum(hasQuorum: boolean): void {
    const nowMs = this.#dependencies.clock.nowMs();
    if (nowMs - this.#quorumSeenMs >= this.#options.quorumLostMs) this.#quorumSinceMs = nowMs;
    if (hasQuorum) this.#quorumSeenMs = nowMs;
  }

  /** A node that activates twice in a row has carried traffic without capturing it. Any other reports its gap after its promotion. */
  onActivation(node: string, before: GroupState): void {
    this.#hasGap = before.node === node && this.#reports(node);
  }

  /** A batch or a heartbeat of the active node was accepted. @param capture the `CaptureState` of a heartbeat */
  onWritten(node: string, index: number, capture: number = CaptureState.unknown): void {
    if (capture === CaptureState.gap) this.#hasGap = true;
    else if (capture === CaptureState.complete || !this.#reports(node)) {
      this.#hasGap = false;
      this.#completeIndex = index;
    }
  }

  #reports(node: string): boolean {
    return (this.#dependencies.state.member(node)?.featureLevel ?? 0) >= reportingLevel;
  }

  get #otherActive(): string | null {
    const { node, released } = this.#dependencies.state.group(this.#options.group);
    return released || node === this.#options.node ? null : node;
  }

  /** VRRP elects a MASTER without a quorum too. The log shows that node only when the quorum is back and it has activated. */
  get #isActivationLikely(): boolean {
    const { vrrpMode, group, activationMs } = this.#options;
    const { state, activity, clock } = this.#dependencies;
    if (vrrpMode === null || vrrpMode === 'strict' || activity.mastering) return false;
    return state.group(group).epoch > 0 && clock.nowMs() - this.#quorumSinceMs < activationMs;
  }
}
