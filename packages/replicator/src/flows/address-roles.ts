/** The addresses of one firewall, without the configured virtual IPs. */
export interface FirewallAddresses {
  readonly addresses: readonly string[];
  /** Those of them that it has had only as MASTER: presumably virtual IPs that the configuration does not list. */
  readonly floating?: readonly string[];
}

/** What the firewalls' addresses mean for replication. */
export interface AddressRoles {
  /** The addresses of all firewalls. A flow with such an endpoint is not replicated. */
  readonly all: readonly string[];
  /** Those that only one firewall will ever have. A copy of a flow with NAT to one would keep a dead address in use. */
  readonly exclusive: readonly string[];
  /** The addresses of this firewall. */
  readonly local: readonly string[];
}

/**
 * @param hasTakenOver Whether this node has been active for long enough to have every virtual IP. A floating address that it still lacks
 * does not float.
 */
export function addressRoles(
  self: FirewallAddresses,
  others: readonly FirewallAddresses[],
  hasTakenOver: boolean,
): AddressRoles {
  const firewalls = [self, ...others];
  const owners = new Map<string, number>();
  for (const address of firewalls.flatMap(({ addresses }) => [...new Set(addresses)])) {
    owners.set(address, (owners.get(address) ?? 0) + 1);
  }
  const exclusive = firewalls.flatMap((firewall) => {
    const floating = new Set(hasTakenOver && firewall !== self ? [] : firewall.floating);
    return firewall.addresses.filter((it) => owners.get(it) === 1 && !floating.has(it));
  });
  return { all: [...owners.keys()], exclusive, local: self.addresses };
}
