import { canonicalIp, isLinkLocal, isUsableZone } from '../../base/address.ts';

/** Why no member could dial this `host:port`, as far as its zone shows; null if nothing is wrong. */
export function addressProblem(text: string): string | null {
  const found = parseIpv6Endpoint(text);
  if (found === null || !isLinkLocal(found.address) || isUsableZone(found.zone)) return null;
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

function parseIpv6Endpoint(text: string): { address: string; zone: string; port: number } | null {
  const [, host = '', zone = '', port] = /^\[([^%\]]+)(?:%([^\]]*))?\]:(\d+)$/.exec(text) ?? [];
  const address = host.includes(':') ? canonicalIp(host) : null;
  return address === null ? null : { address, zone, port: Number(port) };
}
