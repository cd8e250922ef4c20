import { isIPv6 } from 'node:net';
import ipaddr from 'ipaddr.js';

/** Why no member could dial this `host:port`, as far as its zone shows; null if nothing is wrong. */
export function addressProblem(text: string): string | null {
  const found = parseIpv6Endpoint(text);
  if (found?.address.range() !== 'linkLocal') return null;
  // Node.js takes neither an interface's index nor other characters.
  if (/^(?!\d+$)[a-z\d.-]{1,15}$/i.test(found.zone)) return null;
  const example = `[${found.address}%eth2]:${found.port}`;
  return `${text} is link-local and needs a zone: an interface name of letters, digits, "." and "-", as in ${example}`;
}

/** Whether two members would have the same address. Zones do not count: each machine has its own name for a link. */
export function isSameEndpoint(left: string, right: string): boolean {
  const [a, b] = [left, right].map((text) => {
    const found = parseIpv6Endpoint(text);
    return found === null ? text : `[${found.address}]:${found.port}`;
  });
  return a === b;
}

function parseIpv6Endpoint(
  text: string,
): { address: ipaddr.IPv6; zone: string; port: number } | null {
  const [, host = '', zone = '', port] = /^\[([^%\]]+)(?:%([^\]]*))?\]:(\d+)$/.exec(text) ?? [];
  return isIPv6(host) ? { address: ipaddr.IPv6.parse(host), zone, port: Number(port) } : null;
}
