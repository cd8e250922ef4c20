import type { FlowFields } from '@raftwall/flow-table';
import { formatAddress, parseAddress } from '../../base/address.ts';
import type { Clock } from '../../base/ports.ts';
import { WaitingList } from '../../base/waiting-list.ts';

/** Beyond this number, the oldest addresses are forgotten. */
const addressesMax = 65_536;

/**
 * The addresses that were just removed from the active node. The kernel destroys the flows that are masqueraded to them, but those flows
 * may go on through another firewall.
 */
export class LostAddresses {
  readonly #clock: Clock;
  readonly #addresses: WaitingList<null>;
  #vipLostAtMs = Number.NEGATIVE_INFINITY;

  constructor(keptMs: number, clock: Clock) {
    this.#clock = clock;
    this.#addresses = new WaitingList(keptMs, addressesMax, clock);
  }

  /** Whether a VIP of the group is among the lost addresses. The traffic may then be moving to another firewall. */
  get hasVip(): boolean {
    return this.#clock.nowMs() < this.#vipLostAtMs + this.#addresses.waitMs;
  }

  keepFor(keptMs: number): void {
    this.#addresses.waitMs = keptMs;
  }

  addVip(): void {
    this.#vipLostAtMs = this.#clock.nowMs();
  }

  add(address: string): void {
    const { family, bytes } = parseAddress(address);
    this.#addresses.add(formatAddress(family, bytes), null);
  }

  /**
   * Whether the flow uses a lost address. Every flow of a traffic group uses the group's VIPs, at least as a gateway. Any other address is
   * used only by the flows with NAT to that address.
   */
  areUsedBy({ family, originalDestination, replyDestination }: FlowFields): boolean {
    if (this.hasVip) return true;
    if (this.#addresses.size === 0) return false;
    return (
      this.#addresses.has(formatAddress(family, replyDestination)) ||
      this.#addresses.has(formatAddress(family, originalDestination))
    );
  }

  clear(): void {
    this.#vipLostAtMs = Number.NEGATIVE_INFINITY;
    this.#addresses.clear();
  }
}
