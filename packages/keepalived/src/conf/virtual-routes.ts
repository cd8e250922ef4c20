import { isIP } from 'node:net';
import { canonical } from '../address-set.ts';

/** The options whose value can look like a destination. */
const optionForm =
  /(?<= )(?:(?:via|gw)(?: inet6?)?|as(?: to)?|or|src|from|dst|dev|oif|vrf|table|tos|dsfield|protocol|realms) \S+/g;
/** keepalived drops the line unless the destination follows such a word directly. */
const leadInForm = /^(?:to|blackhole|unreachable|prohibit|throw)$/;
const defaultForm = /^(?:default6?|any|all)$/;

/** The destination of a line of `virtual_routes`, as ADDRESS/LENGTH. Null if it has no valid one. */
export function destinationOf(words: readonly string[]): string | null {
  const rest = ` ${words.join(' ')}`.replace(optionForm, '').split(' ');
  if (rest.some((it, i) => leadInForm.test(it) && !isDestination(rest[i + 1] ?? ''))) return null;
  const destination = rest.findLast(isDestination);
  if (destination === undefined) return null;
  if (!defaultForm.test(destination)) return networkOf(destination);
  // The family of the instance does not matter.
  const isIPv6 = words.some((it) => it === 'default6' || it === 'inet6' || familyOf(it) === 6);
  return isIPv6 ? '::/0' : '0.0.0.0/0';
}

function isDestination(word: string): boolean {
  return defaultForm.test(word) || familyOf(word) !== 0;
}

function familyOf(prefix: string): number {
  return prefix.includes('%') ? 0 : isIP(prefix.replace(/\/.*/s, ''));
}

function networkOf(prefix: string): string | null {
  const isIPv6 = familyOf(prefix) === 6;
  const lengthMax = isIPv6 ? 128 : 32;
  const [, address, digits] = /^([^/]+)(?:\/(\d+))?$/.exec(prefix) ?? [];
  const length = Number(digits ?? lengthMax);
  if (address === undefined || length > lengthMax) return null;
  // The kernel clears the host bits of an IPv6 route, and rejects an IPv4 route that has some.
  if (isIPv6) {
    const groups = masked(groupsOf(address), 16, length).map((it) => it.toString(16));
    return `${canonical(groups.join(':'))}/${length}`;
  }
  const network = masked(address.split('.').map(Number), 8, length).join('.');
  return network === address ? `${network}/${length}` : null;
}

/** The eight numbers of an IPv6 address. */
function groupsOf(address: string): readonly number[] {
  // A URL spells an embedded IPv4 address in hexadecimal.
  const halves = new URL(`http://[${address}]`).hostname.split('::');
  const [head = [], tail = []] = halves.map((it) => it.match(/\w+/g) ?? []);
  const zeros = new Array<string>(8 - head.length - tail.length).fill('0');
  return [...head, ...zeros, ...tail].map((it) => Number.parseInt(it, 16));
}

/** Keeps the first `length` bits of numbers that have `width` bits each. */
function masked(numbers: readonly number[], width: number, length: number): readonly number[] {
  return numbers.map((it, i) => {
    const hostBits = Math.max(0, Math.min(width, (i + 1) * width - length));
    return (it >> hostBits) << hostBits;
  });
}
