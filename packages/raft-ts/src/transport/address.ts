/** Where a member listens. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The most addresses that a member may have in addition to its main one. */
export const backupAddressesMax = 3;

/** Reads `host:port` or `[v6]:port`; null when it is neither. Port 0 is allowed. */
export function parseAddress(text: string): Address | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  if (match === null) return null;
  const port = Number(match[3]);
  return port > 65_535 ? null : { host: (match[1] ?? match[2])!, port };
}

/** Whether members can be reached there: `host:port` with a port above 0. */
export function isMemberAddress(text: string): boolean {
  return (parseAddress(text)?.port ?? 0) > 0;
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether a host means "any", so that nobody can be reached by it. */
export function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** The zone of `fe80::1%eth0`; null if the host has none. */
export function zoneOf(host: string): string | null {
  return host.split('%')[1] ?? null;
}

/** The address with `zone` in place of its own, if it is link-local (`fe80::/10`) and there is a zone. */
export function inZone(address: Address, zone: string | null): Address {
  if (zone === null || !/^fe[89ab][\da-f]:/i.test(address.host)) return address;
  return { host: `${address.host.split('%')[0]}%${zone}`, port: address.port };
}
