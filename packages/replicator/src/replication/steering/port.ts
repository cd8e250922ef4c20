import type { SteeringMember } from '../../cluster/log/steering-map.ts';

export interface SteeringLink {
  readonly name: string;
  readonly mac: string;
  readonly hasCarrier: boolean;
  /** There is no such interface now, and `mac` is a placeholder. */
  readonly isMissing?: boolean;
  /** It may carry the control frames if the first link fails. */
  readonly isInside?: boolean;
}

/** The flows whose two directions would reach different firewalls. */
export interface PathFindings {
  /** By bucket: how long the home firewall must own it. */
  readonly tieSeconds: readonly number[];
  /** Where packets arrive that no tie can help. */
  readonly unsteered: string | null;
}

/** All that the rules depend on, apart from the owners. */
export interface SteeringRules {
  readonly cookie: string;
  /** The next two are the content of an `Answer`. */
  readonly boot: number;
  readonly layout: number;
  readonly peers: readonly Pick<SteeringMember, 'slot' | 'macs'>[];
  /** The addresses that several firewalls have, such as a NAT address on their loopback interfaces. */
  readonly sharedAddresses: readonly string[];
  /** Those that only one firewall has. */
  readonly ownAddresses?: readonly string[];
}

/** `gateways` of a firewall whose routes are checked in another way. */
export const uncomparedGateways = 0xff;

/** A firewall's interfaces and its steering rules. A link is named by its position in `links`. */
export interface SteeringKernel {
  /** The inside interfaces, and then the outside ones. Empty while steering cannot work. */
  readonly links: readonly SteeringLink[];
  /** Why there are no links, or no rules. */
  readonly error: string | null;
  /** One bit for each side and address family that has a route through a gateway. */
  readonly gateways: number;
  readonly hasVips?: boolean;
  readonly findings?: PathFindings;
  /** Updates the fields above. @param isHome whether this firewall owns the home bucket */
  poll(isHome?: boolean): void;
  send(link: number, mac: string, frame: Buffer): void;
  /** Has this kernel's own rules process a frame. */
  sendToSelf(frame: Buffer): void;
  /** The frames since the last call. */
  receive(link: number, onFrame: (mac: string, frame: Buffer) => void): void;
  /** @returns whether the kernel has these rules. If not, it begins to load them, with these owners. */
  ensure(rules: SteeringRules, owners: readonly number[]): boolean;
  /** The link of the route to a host; -1 if it is none of them. */
  linkTo(address: Uint8Array): number;
  /** As the rules compute it for an outside host. */
  bucketOf(address: Uint8Array): number;
}
