import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { isSuspectDestroy } from '../../path/hold.ts';
import type { Clock } from '../../ports.ts';

/** The kernel walks its whole table in a background job. */
const cleanUpMsMax = 10_000;

/** The kernel may still be destroying the masqueraded flows of a lost VIP when the VIP is back and the promotion is over. */
export class ReturnedVips {
  readonly #clock: Clock;
  #lostAtMs = Number.NEGATIVE_INFINITY;
  #isBack = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onLost(): void {
    this.#lostAtMs = this.#clock.nowMs();
    this.#isBack = false;
  }

  onAdded(): void {
    this.#isBack = true;
  }

  /** Whether this DESTROY may be one of those, so that its flow has to be restored. */
  hasDestroyed(entry: FlowFields, portId: number): boolean {
    if (!this.#isBack || (entry.status & ConntrackStatus.sourceNat) === 0) return false;
    return isSuspectDestroy(entry, portId) && this.#clock.nowMs() < this.#lostAtMs + cleanUpMsMax;
  }
}
