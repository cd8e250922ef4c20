import { isIPv6 } from 'node:net';
import { describe, type Reader, textOf } from './field.ts';
import {
  canonicalIp,
  ipText,
  isGroupAddress,
  isLinkLocal,
  isUsableZone,
  networkBytes,
  parsePrefix,
  splitZone,
} from './ip.ts';

/** An IP address with a port; `text` is the form for people, `10.0.0.1:7650` or `[fd00::1]:7650`. */
export interface Endpoint {
  readonly text: string;
  /** A link-local address has its zone: `fe80::1%eth2`. */
  readonly host: string;
  /** 1 to 65535. */
  readonly port: number;
}

/** `ADDRESS/BITS` without host bits, or a bare address; in canonical spelling. */
export const ipPrefix: Reader<string> = {
  allowed: 'an address with prefix length such as 10.0.0.0/8 or fe80::/10',
  read(value, at, faults) {
    const prefix = parsePrefix(textOf(value));
    if (prefix === null) {
      faults.add(at, `is ${describe(value)}`, ipPrefix.allowed);
      return undefined;
    }
    const network = `${ipText(networkBytes(prefix))}/${prefix.bits}`;
    if (network === `${ipText(prefix.bytes)}/${prefix.bits}`) return network;
    faults.add(at, `is ${describe(value)}, which has host bits set`, network);
    return undefined;
  },
};

/**
 * `ADDRESS:PORT` or `ADDRESS`; names are refused, since a firewall must not need a resolver to find its peers.
 * @param defaultPort Null: the port is 0 when none is written, and the caller chooses one.
 */
export function endpoint(defaultPort: number | null): Reader<Endpoint> {
  const port = defaultPort ?? 7650;
  const allowed = `an IP address, with or without a port, such as 10.77.0.1:${port}, "[fd00::1]:${port}" or "[fe80::1%eth2]:${port}"`;
  return {
    allowed,
    read(value, at, faults) {
      // YAML reads an unquoted [fd00::1] as a list.
      const isBracketed = Array.isArray(value) && value.length === 1;
      const text = isBracketed ? `[${textOf(value[0])}]` : textOf(value);
      const found = parseEndpoint(text, defaultPort ?? 0);
      const problem = found === null ? '' : endpointProblem(text, found.host);
      if (found !== null && problem === '') return found;
      faults.add(at, `is ${describe(value)}${problem}`, allowed);
      return undefined;
    },
  };
}

/** @returns Null when `text` is no IP address, or has a port that is not from 1 to 65535. */
export function parseEndpoint(text: string, defaultPort: number): Endpoint | null {
  const match = /^(?:\[([^\]]*:[^\]]*)\]|([^:]+))(?::(\d{1,5}))?$/.exec(text);
  const { address, zone } = splitZone(match?.[1] ?? match?.[2] ?? text);
  const ip = canonicalIp(address.replace(/^localhost$/i, '127.0.0.1'));
  const port = match?.[3] === undefined ? null : Number(match[3]);
  if (ip === null || port === 0 || (port ?? 0) > 65535) return null;
  return endpointOf(zone === null ? ip : `${ip}%${zone}`, port ?? defaultPort);
}

/** Why no socket can use this address, as a clause; empty if one can. */
function endpointProblem(text: string, host: string): string {
  const { address, zone } = splitZone(host);
  const beforePort = /^(.*):\d{4,5}$/.exec(text)?.[1] ?? '';
  if (isIPv6(beforePort)) return ', which may end in a port: put the address in brackets';
  if (isGroupAddress(address)) return ', a multicast or broadcast address';
  if (!isLinkLocal(address)) return zone === null ? '' : ', but only fe80::/10 takes a zone';
  if (zone === null) {
    return `, a link-local address without a zone: add the interface, as in [${address}%eth2]`;
  }
  if (isUsableZone(zone)) return '';
  return ', but a zone must be an interface name or altname of up to 15 letters, digits, "." and "-"';
}

/** @param host A canonical IP address. */
export function endpointOf(host: string, port: number): Endpoint {
  return { text: host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`, host, port };
}
