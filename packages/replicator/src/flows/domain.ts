import type { FlowFields } from '@raftwall/flow-table';
import type { DomainOptions } from '../options.ts';
import {
  AddressFamily,
  type Prefix,
  parseAddress,
  parsePrefix,
  prefixContains,
  sameAddress,
} from './address.ts';
import { isInZone, touches } from './flow-place.ts';
import { Ipv4Set, ipv4Word } from './ipv4-set.ts';

/**
 * The flows that replication may touch at all (rule K1): those that pass the filter and have no end, in either tuple, at
 * a member's own address. Everything else in the kernel belongs to the node itself: its ssh sessions, its routing
 * protocols, the members' own links.
 */
export class Domain {
  readonly #options: DomainOptions;
  readonly #isInGroup: (flow: FlowFields) => boolean;
  readonly #protocols: Uint8Array;
  readonly #ignoredIpv4: readonly Prefix[];
  readonly #ignoredIpv6: readonly Prefix[];
  /** Null: every address will do. */
  readonly #wanted: readonly Prefix[] | null;
  /** Null: every zone will do. */
  readonly #zones: ReadonlySet<number> | null;
  #excludedIpv4: ReadonlySet<number> = new Set();
  /** Ignored and excluded ones together. */
  #outsideIpv4 = new Ipv4Set([]);
  #excludedIpv6: readonly Uint8Array[] = [];

  /** @param isInGroup Whether the flow belongs to the traffic group whose domain this is (rule A6). */
  constructor(options: DomainOptions, isInGroup: (flow: FlowFields) => boolean = () => true) {
    this.#options = options;
    this.#isInGroup = isInGroup;
    this.#protocols = new Uint8Array(256);
    for (const protocol of options.protocols) this.#protocols[protocol] = 1;
    const ignored = options.ignorePrefixes.map(parsePrefix);
    this.#ignoredIpv4 = ignored.filter(isIpv4);
    this.#ignoredIpv6 = ignored.filter((prefix) => !isIpv4(prefix));
    const { onlyPrefixes, zones } = options;
    this.#wanted = onlyPrefixes.length === 0 ? null : onlyPrefixes.map(parsePrefix);
    this.#zones = zones.length === 0 ? null : new Set(zones);
    this.setMemberAddresses([]);
  }

  /** The addresses that all members have published; virtual ones are nobody's own, peers' are always out. */
  setMemberAddresses(addresses: Iterable<string>): void {
    const virtual = new Set(this.#options.virtualAddresses);
    const own = [...addresses].filter((address) => !virtual.has(address));
    const excluded = [...this.#options.peerAddresses, ...own].map(parseAddress);
    this.#excludedIpv4 = new Set(excluded.filter(isIpv4).map(({ bytes }) => ipv4Word(bytes)));
    const hosts = excluded.filter(isIpv4).map((address) => ({ ...address, bits: 32 }));
    this.#outsideIpv4 = new Ipv4Set([...this.#ignoredIpv4, ...hosts]);
    this.#excludedIpv6 = excluded.filter((it) => !isIpv4(it)).map(({ bytes }) => bytes);
  }

  /** Whether replication may create, change, report or delete this flow. */
  contains(flow: FlowFields): boolean {
    return this.#passes(flow) && this.#isInGroup(flow);
  }

  /**
   * Why a flow of the own group is outside: the configured filter, or an address that a member has. null: it is inside, or another
   * group's.
   */
  exclusion(flow: FlowFields): 'filter' | 'address' | null {
    if (!this.#isInGroup(flow) || this.#passes(flow)) return null;
    return this.#endsAtMember(flow) ? 'address' : 'filter';
  }

  #endsAtMember(flow: FlowFields): boolean {
    const { originalSource, originalDestination, replySource, replyDestination } = flow;
    const ends = [originalSource, originalDestination, replySource, replyDestination];
    return isIpv4(flow)
      ? ends.some((end) => this.#excludedIpv4.has(ipv4Word(end)))
      : ends.some((end) => this.#excludedIpv6.some((excluded) => sameAddress(excluded, end)));
  }

  #passes(flow: FlowFields): boolean {
    if (this.#protocols[flow.protocol] !== 1) return false;
    if (this.#zones !== null && !isInZone(flow, this.#zones)) return false;
    if (this.#wanted !== null && !touches(flow, this.#wanted)) return false;
    return isIpv4(flow)
      ? this.#hasForeignEndsIpv4(flow)
      : this.#isForeignIpv6(flow.originalSource) &&
          this.#isForeignIpv6(flow.originalDestination) &&
          this.#isForeignIpv6(flow.replySource) &&
          this.#isForeignIpv6(flow.replyDestination);
  }

  /** The reply has the same ends, unless they are translated. */
  #hasForeignEndsIpv4(flow: FlowFields): boolean {
    const outside = this.#outsideIpv4;
    const source = ipv4Word(flow.originalSource);
    const destination = ipv4Word(flow.originalDestination);
    const replySource = ipv4Word(flow.replySource);
    const replyDestination = ipv4Word(flow.replyDestination);
    return (
      !outside.has(source) &&
      !outside.has(destination) &&
      (replySource === destination || !outside.has(replySource)) &&
      (replyDestination === source || !outside.has(replyDestination))
    );
  }

  #isForeignIpv6(bytes: Uint8Array): boolean {
    for (const excluded of this.#excludedIpv6) {
      if (sameAddress(excluded, bytes)) return false;
    }
    for (const prefix of this.#ignoredIpv6) {
      if (prefixContains(prefix, bytes)) return false;
    }
    return true;
  }
}

function isIpv4({ family }: { readonly family: number }): boolean {
  return family === AddressFamily.ipv4;
}
