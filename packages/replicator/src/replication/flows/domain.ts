import type { FlowFields } from '@raftwall/flow-table';
import { type Prefix, parsePrefix } from '../../base/address.ts';
import type { DomainOptions } from '../../base/options.ts';
import type { AddressRoles } from '../../cluster/members/address-roles.ts';
import { isInZone, touches } from './flow-place.ts';
import { PrefixSet } from './prefix-set.ts';

/** Why the replication filter leaves a flow out. */
export type FilterReason =
  | 'ends-on-firewall'
  | 'nat-to-firewall'
  | 'protocol'
  | 'ignored-address'
  | 'ignored-endpoint'
  | 'address-not-selected'
  | 'zone-not-selected';

/**
 * How a call of `setAddressRoles` has changed the filter. Flows with NAT to an address that belongs to one firewall alone do not pass.
 * `isWider`: an address of this firewall is no longer such an address. `isNarrower`: a known address has become one.
 */
export interface FilterChange {
  readonly isWider: boolean;
  readonly isNarrower: boolean;
}

/** The part of the filter that can change while the node runs. */
export type FilterOptions = Omit<DomainOptions, 'virtualAddresses' | 'peerAddresses'>;

const unchanged: FilterChange = { isWider: false, isNarrower: false };

/** Unspecified, loopback, link-local, multicast and broadcast addresses. A router forwards no flow that starts or ends at one. */
const neverForwarded = [
  ...['0.0.0.0', '127.0.0.0/8', '224.0.0.0/4', '255.255.255.255'],
  ...['::/127', 'fe80::/10', 'ff00::/8'],
];

/**
 * The replication filter (rule K1): the flows that replication may create, change, report or delete. A flow's endpoints are its original
 * source and its reply source; its other two addresses differ from those only by NAT.
 */
export class Domain {
  #options: DomainOptions;
  readonly #isInGroup: (flow: FlowFields) => boolean;
  readonly #protocols = new Uint8Array(256);
  #ignored = new PrefixSet();
  #ignoredEndpoints = new PrefixSet();
  /** Only flows with an address in these prefixes pass; null if all do. */
  #wanted: readonly Prefix[] | null = null;
  /** Only flows in these zones pass; null if all do. */
  #zones: ReadonlySet<number> | null = null;
  #roles: AddressRoles | null = null;
  #firewalls = new PrefixSet();
  #exclusive = new PrefixSet();
  #exclusiveElsewhere = new PrefixSet();
  #local = new PrefixSet();
  #vips = new PrefixSet();
  /** All addresses that can exclude a flow, in one set. Most flows have none of them, and skip the separate checks. */
  #named = new PrefixSet();
  #partialVips: PrefixSet | null = null;

  /** @param isInGroup Whether the flow belongs to the traffic group that this filter is for (rule A6). */
  constructor(options: DomainOptions, isInGroup: (flow: FlowFields) => boolean = () => true) {
    this.#options = options;
    this.#isInGroup = isInGroup;
    this.setFilter(options);
    this.setMemberAddresses([]);
  }

  /** Replaces the configured filter and the VIPs. */
  reconfigure(options: DomainOptions): void {
    const roles = this.#roles!;
    [this.#options, this.#roles] = [options, null];
    this.setFilter(options);
    this.setAddressRoles(roles);
  }

  /** Replaces the configured filter. Flows that no longer pass are left alone in every kernel. */
  setFilter(options: FilterOptions): void {
    this.#protocols.fill(0);
    for (const protocol of options.protocols) this.#protocols[protocol] = 1;
    this.#ignored = new PrefixSet(options.ignorePrefixes);
    this.#ignoredEndpoints = new PrefixSet(options.ignoreEndpoints);
    this.#collectNamed();
    const { onlyPrefixes, zones } = options;
    this.#wanted = onlyPrefixes.length === 0 ? null : onlyPrefixes.map(parsePrefix);
    this.#zones = zones.length === 0 ? null : new Set(zones);
  }

  /** Like `setAddressRoles`, for addresses that each belong to one firewall alone. */
  setMemberAddresses(addresses: Iterable<string>): void {
    const all = [...addresses];
    this.setAddressRoles({ all, exclusive: all, local: all });
  }

  /**
   * Sets which addresses belong to the firewalls. Regardless of `roles`, a VIP never counts as a firewall's own address, and a member's
   * listen address always does.
   */
  setAddressRoles(roles: AddressRoles): FilterChange {
    const before = this.#roles;
    const { all, exclusive, local } = roles;
    if (JSON.stringify(roles) === JSON.stringify(before)) return unchanged;
    this.#roles = roles;
    const { virtualAddresses, peerAddresses } = this.#options;
    const without = (addresses: readonly string[], left: readonly string[]): string[] => {
      const leftOut = new Set(left);
      return addresses.filter((address) => !leftOut.has(address));
    };
    const fixed = without(exclusive, virtualAddresses);
    this.#firewalls = new PrefixSet([...peerAddresses, ...without(all, virtualAddresses)]);
    this.#exclusive = new PrefixSet([...peerAddresses, ...fixed]);
    this.#exclusiveElsewhere = new PrefixSet(without(fixed, local));
    this.#local = new PrefixSet([...neverForwarded, ...virtualAddresses, ...local]);
    this.#vips = new PrefixSet(virtualAddresses);
    this.#collectNamed();
    const [known, was, is] = [new Set(before?.all), new Set(before?.exclusive), new Set(exclusive)];
    const isNew = (address: string): boolean => !known.has(address) && all.includes(address);
    return {
      isWider: local.some((address) => was.has(address) && !is.has(address)),
      isNarrower: exclusive.some((address) => !was.has(address) && !isNew(address)),
    };
  }

  #collectNamed(): void {
    const sets = [this.#firewalls, this.#exclusive, this.#ignored, this.#ignoredEndpoints];
    this.#named = new PrefixSet(sets.flatMap(({ prefixes }) => prefixes));
  }

  /** Whether replication may create, change, report or delete this flow. */
  contains(flow: FlowFields): boolean {
    return this.reasonAgainst(flow) === null && this.#isInGroup(flow);
  }

  /** Why the filter leaves the flow out, whatever its group; null if it passes. */
  reasonAgainst(flow: FlowFields): FilterReason | null {
    const isNamed = hasEndpoint(flow, this.#named) || hasDestination(flow, this.#named);
    if (isNamed && hasEndpoint(flow, this.#firewalls)) return 'ends-on-firewall';
    if (isNamed && hasDestination(flow, this.#exclusive)) return 'nat-to-firewall';
    if (this.#protocols[flow.protocol] !== 1) return 'protocol';
    if (isNamed && (hasEndpoint(flow, this.#ignored) || hasDestination(flow, this.#ignored)))
      return 'ignored-address';
    if (isNamed && hasEndpoint(flow, this.#ignoredEndpoints)) return 'ignored-endpoint';
    if (this.#wanted !== null && !touches(flow, this.#wanted)) return 'address-not-selected';
    if (this.#zones !== null && !isInZone(flow, this.#zones)) return 'zone-not-selected';
    return null;
  }

  /**
   * Why a flow of this traffic group is excluded: by the configured `filter`, or by an `address` of a firewall. null if it passes, or is of
   * another group.
   */
  exclusion(flow: FlowFields): 'filter' | 'address' | null {
    const reason = this.#isInGroup(flow) ? this.reasonAgainst(flow) : null;
    if (reason === null) return null;
    return reason === 'ends-on-firewall' || reason === 'nat-to-firewall' ? 'address' : 'filter';
  }

  /** The VIPs that some firewalls would not take over. Their flows are still replicated. */
  setPartialVips(vips: readonly string[]): void {
    this.#partialVips = vips.length === 0 ? null : new PrefixSet(vips);
  }

  hasNatToPartialVip(flow: FlowFields): boolean {
    return (
      this.#partialVips !== null &&
      hasDestination(flow, this.#partialVips) &&
      this.isForwarded(flow)
    );
  }

  /** Whether the flow passes through this firewall, and neither starts nor ends on it. */
  isForwarded(flow: FlowFields): boolean {
    return !hasEndpoint(flow, this.#local);
  }

  /** Whether NAT has redirected the flow to this firewall, although its client addressed another host. */
  isRedirected(flow: FlowFields): boolean {
    return this.#isFromClient(flow) && !this.#local.has(flow.family, flow.originalDestination);
  }

  /** Whether another host's flow to a VIP ends on this firewall. */
  isServedOnVip(flow: FlowFields): boolean {
    return this.#isFromClient(flow) && this.#vips.has(flow.family, flow.originalDestination);
  }

  #isFromClient({ family, originalSource, replySource }: FlowFields): boolean {
    const isFirewall =
      this.#local.has(family, originalSource) || this.#firewalls.has(family, originalSource);
    return !isFirewall && this.#local.has(family, replySource);
  }

  /** Whether the flow is of this group and has NAT to an address that stays on another firewall. Its replies cannot come here. */
  isStranded(flow: FlowFields): boolean {
    if (hasEndpoint(flow, this.#firewalls)) return false;
    return hasDestination(flow, this.#exclusiveElsewhere) && this.#isInGroup(flow);
  }
}

function hasEndpoint(flow: FlowFields, set: PrefixSet): boolean {
  return set.has(flow.family, flow.originalSource) || set.has(flow.family, flow.replySource);
}

/** Whether the destination of either tuple is in the set. For a flow without an endpoint in the set, that is one of its NAT addresses. */
function hasDestination(flow: FlowFields, set: PrefixSet): boolean {
  const { family } = flow;
  return set.has(family, flow.originalDestination) || set.has(family, flow.replyDestination);
}
