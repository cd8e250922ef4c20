import type { Faults } from './fault.ts';
import { type Draft, describe, list, type Reader, required, textOf } from './field.ts';
import { reportRepeats } from './repeats.ts';

export interface SteeringOptions {
  readonly outside: readonly string[];
  readonly inside: readonly string[];
}

const interfaceName: Reader<string> = {
  allowed: 'an interface name such as eth0 or bond0.10',
  read(value, at, faults) {
    // `ip link` prints a VLAN or veth with its parent.
    const name = /^([\w.+-]{1,15})(?:@[\w.+-]+)?$/.exec(textOf(value))?.[1];
    if (name === undefined) faults.add(at, `is ${describe(value)}`, interfaceName.allowed);
    return name;
  },
};

/** Keys of `steering`. */
export const steeringFields = {
  outside: required(
    'The interfaces towards the Internet or the upstream network, in the same order on all firewalls.',
    list(interfaceName, { min: 1, max: 8 }),
  ),
  inside: required(
    'All other interfaces that forward, in the same order on all firewalls. The firewalls exchange their steering messages on the first of these that works.',
    list(interfaceName, { min: 1, max: 32 }),
  ),
};

export function checkSteering(
  { outside = [], inside = [] }: Draft<typeof steeringFields>,
  faults: Faults,
): void {
  const pathOf = (at: number): (string | number)[] =>
    at < outside.length ? ['steering', 'outside', at] : ['steering', 'inside', at - outside.length];
  reportRepeats([...outside, ...inside], pathOf, faults);
}
