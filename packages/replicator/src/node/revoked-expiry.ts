import { isWitness } from '../log/cluster-state.ts';
import { activeOf } from '../role/state.ts';
import type { GroupParts } from './group-parts.ts';

/** A standby repeats a record for a minute at most, and its next resync reports the entry. */
const keptMs = 120_000;

/** Decides when a group's revoked keys are no longer needed. */
export class RevokedExpiry {
  readonly #parts: GroupParts;
  /** The last time at which a firewall may have missed a delete. */
  #incompleteAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: GroupParts) {
    this.#parts = parts;
  }

  check(): void {
    const { revoked, clock } = this.#parts;
    if (revoked.size === 0) return;
    const nowMs = clock.nowMs();
    if (this.#followsOther) revoked.forgetUntil(nowMs);
    else if (!this.#areAllInSync) this.#incompleteAtMs = nowMs;
    else if (nowMs - this.#incompleteAtMs >= keptMs) revoked.forgetUntil(nowMs - keptMs);
  }

  /** Another kernel is authoritative, and may have the next connections of these tuples. */
  get #followsOther(): boolean {
    const { applier, consensus, state, group, options } = this.#parts;
    const active = activeOf(state.group(group)) ?? options.node;
    return applier.mode === 'standby' && active !== options.node && consensus.status().quorum;
  }

  get #areAllInSync(): boolean {
    const { capture, consensus, state, options, hasGap } = this.#parts;
    const { quorum, members } = consensus.status();
    const others = members.filter(({ id }) => id !== options.node && !isWitness(state.member(id)));
    const areReady = others.every(({ id, connected }) => connected && state.member(id)?.ready);
    return quorum && capture.running && !hasGap() && areReady;
  }
}
