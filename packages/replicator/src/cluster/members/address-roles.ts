/** The addresses of one firewall, without the configured virtual IPs. */
export interface FirewallAddresses {
  readonly addresses: readonly string[];
  /** Those of them that it has had only as MASTER: presumably virtual IPs that the configuration does not list. */
  readonly floating?: readonly string[];
  /** The interface of each address. Empty if that is not known, as for releases before 0.4.0. */
  readonly interfaces?: readonly string[];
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
 * @param hasTakenOver Whether this node has been active for long enough to have every virtual IP.
 * @param predecessor What the last other active node had at that time.
 */
export function addressRoles(
  self: FirewallAddresses,
  others: readonly FirewallAddresses[],
  hasTakenOver: boolean,
  predecessor: FirewallAddresses | null,
): AddressRoles {
  const owners = countsOf([self, ...others].flatMap(({ addresses }) => [...new Set(addresses)]));
  const staying = others.flatMap((it) => {
    if (!it.interfaces?.length) return fixedOf(it, it.addresses);
    return hasTakenOver ? replacedBy(self, it) : fixedOf(it, replacedBy(self, it));
  });
  const released = predecessor?.floating?.filter((it) => !owners.has(it)) ?? [];
  const replaced = predecessor && hasTakenOver ? replacedBy(self, predecessor) : [];
  const exclusive = [
    ...[...fixedOf(self, self.addresses), ...staying].filter((it) => owners.get(it) === 1),
    ...released.filter((it) => replaced.includes(it)),
  ];
  return { all: [...owners.keys()], exclusive, local: self.addresses };
}

function fixedOf({ floating }: FirewallAddresses, addresses: readonly string[]): readonly string[] {
  const leftOut = new Set(floating);
  return addresses.filter((it) => !leftOut.has(it));
}

/** The other firewall's addresses on the interfaces where this one has as many. DHCP, PPP or a script may yet bring the rest, at any time. */
function replacedBy(self: FirewallAddresses, other: FirewallAddresses): readonly string[] {
  const places = placesOf(other);
  const [own, its] = [countsOf(placesOf(self)), countsOf(places)];
  const isFull = places.map((place) => (own.get(place) ?? 0) >= its.get(place)!);
  return other.addresses.filter((_, at) => isFull[at]);
}

/** For each address, its interface and its kind. */
function placesOf({ addresses, interfaces = [] }: FirewallAddresses): readonly string[] {
  return interfaces.map((name, at) => `${name} ${kindOf(addresses[at] ?? '')}`);
}

/** A DHCP client may assign a link-local address while it waits for a lease. */
function kindOf(address: string): string {
  if (address.includes(':')) return 'IPv6';
  return address.startsWith('169.254.') ? 'link-local' : 'IPv4';
}

function countsOf(texts: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  return counts;
}
