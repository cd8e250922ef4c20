import type { FirewallAddresses } from '../../cluster/members/address-roles.ts';

/** A MASTER that steps back may release its lease before its epoch. */
const releaseMs = 3_000;

/** The addresses that a group's last other active node had. Its flows still use them after it has released a lease, or has rebooted. */
export class Predecessor {
  #addresses: FirewallAddresses | null = null;
  #seenAtMs = 0;

  /**
   * @param active the active node, if that is another one
   * @returns null once this firewall has taken them over
   */
  check(
    self: FirewallAddresses,
    active: FirewallAddresses | undefined,
    nowMs: number,
  ): FirewallAddresses | null {
    const { addresses } = active ?? self;
    const hasAll = this.#addresses?.floating?.every((it) => addresses.includes(it)) ?? true;
    if (hasAll || (active !== undefined && nowMs - this.#seenAtMs > releaseMs))
      [this.#addresses, this.#seenAtMs] = [active ?? null, nowMs];
    return this.#addresses;
  }
}
