import { defaulted, describe, list, type Reader, textOf } from './field.ts';
import { canonicalIp } from './ip.ts';
import { integer } from './scalar-fields.ts';

export interface RoutingOptions {
  /** Canonical addresses. */
  readonly routers: readonly string[];
  readonly withdrawMs: number;
}

const router: Reader<string> = {
  allowed: 'an IP address such as 10.255.0.1',
  read(value, at, faults) {
    const address = canonicalIp(textOf(value).replace(/^([\d.]+)\/32$|^(.*:.*)\/128$/, '$1$2'));
    if (address === null) faults.add(at, `is ${describe(value)}`, router.allowed);
    return address ?? undefined;
  },
};

/** Keys of `routing`. */
export const routingFields = {
  routers: defaulted(
    'One address for each side of the firewall: the loopback address that the routers on that side announce. While this firewall lacks a host route to one of these addresses, it makes the routers prefer the other firewalls.',
    list(router, { min: 0, max: 16 }),
    [],
  ),
  withdrawMs: defaulted(
    'How long a drain or a stop waits for the routers to move the traffic away.',
    integer(100, 4_000, 'milliseconds'),
    2_000,
  ),
};
