import type { Problem } from '../../views/health.ts';

/** With any of these, a firewall treats forwarded packets differently. */
const forwardingCodes: readonly string[] = [
  'rules-differ',
  'sets-differ',
  'vips-differ',
  'interfaces-differ',
];

/** How the target differs from the firewall that carries the traffic, as a sentence; null if it does not. It is a pure function. */
export function differenceOf(
  problems: readonly Problem[],
  carrier: string,
  target: string,
): string | null {
  const agreeIn = ({ sides = [] }: Problem): boolean =>
    sides.some((it) => it.includes(carrier) && it.includes(target));
  const found = problems.find((it) => forwardingCodes.includes(it.code) && !agreeIn(it));
  return found?.message ?? null;
}
