import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { RevokedContext } from './revoked-context.ts';

/**
 * How long a revoked key, the key of a connection that a program has deleted, is kept once all firewalls are in sync. During this time a
 * standby may still report the deleted flow to the active node: the standby resends an uncommitted flow for up to a minute, and its next
 * resync reports the kernel entry.
 */
const keptMs = 120_000;

/** Decides when the active node may forget a group's `RevokedKeys`. On a standby, `RevokedHandOver` does that. */
export class RevokedExpiry {
  readonly #context: RevokedContext;
  /** The last time at which a firewall may have missed a delete. */
  #incompleteAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: RevokedContext) {
    this.#context = context;
  }

  check(): void {
    const { revoked, clock } = this.#context;
    if (revoked.size === 0) return;
    const nowMs = clock.nowMs();
    if (!this.#areAllInSync) this.#incompleteAtMs = nowMs;
    else if (nowMs - this.#incompleteAtMs >= keptMs) revoked.forgetUntil(nowMs - keptMs);
  }

  get #areAllInSync(): boolean {
    const { capture, consensus, state, options, hasGap } = this.#context;
    const { quorum, members } = consensus.status();
    const others = members.filter(({ id }) => id !== options.node && !isWitness(state.member(id)));
    const areReady = others.every(({ id, connected }) => connected && state.member(id)?.ready);
    return quorum && capture.running && !hasGap() && areReady;
  }
}
