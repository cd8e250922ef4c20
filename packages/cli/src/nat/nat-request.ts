import { canonicalIp, canonicalPrefix } from '@raftwall/daemon/config';
import { addressSpan, type Family } from '@raftwall/daemon/setup';
import { UsageError } from '../errors.ts';

/** The source NAT of one address family. */
export interface NatTarget {
  readonly family: Family;
  /** One address, or the first and the last of a pool. Empty: masquerade. */
  readonly addresses: readonly string[];
  /** The clients' prefixes. Without them the firewall's own VRRP, BGP and BFD packets would get NAT too. */
  readonly sources: readonly string[];
}

/** Its texts have no character that nft, iptables or a shell would interpret. */
export interface NatRequest {
  readonly interfaceName: string;
  readonly targets: readonly NatTarget[];
}

/** @throws {UsageError} If an argument is invalid, or they do not fit together. */
export function parseNatRequest(
  interfaceName: string,
  addressTexts: readonly string[],
  { source, masquerade = false }: { source: readonly string[]; masquerade?: boolean },
): NatRequest {
  if (!/^\w[\w.-]{0,14}$/.test(interfaceName) || canonicalIp(interfaceName) !== null) {
    throw new UsageError(
      `${JSON.stringify(interfaceName)} is not an interface name: use up to 15 letters, digits, dots, hyphens and underscores`,
    );
  }
  if (masquerade === addressTexts.length > 0) {
    throw new UsageError('give either the NAT addresses or --masquerade');
  }
  const [pools, prefixes] = [addressTexts.map(parsePool), source.map(parseSource)];
  const targets = ([4, 6] as const).flatMap((family): NatTarget[] => {
    const isOfFamily = (text: string): boolean => addressSpan(text)?.family === family;
    const [addresses = [], second] = pools.filter(([first = '']) => isOfFamily(first));
    const sources = [...new Set(prefixes.filter(isOfFamily))];
    if (second) throw new UsageError(`give one IPv${family} address, or a pool as FIRST-LAST`);
    if (!masquerade && addresses.length > 0 !== sources.length > 0) {
      throw new UsageError(`IPv${family} needs both a NAT address and a --source, or neither`);
    }
    return sources.length === 0 ? [] : [{ family, addresses, sources }];
  });
  return { interfaceName, targets };
}

function parsePool(text: string): readonly string[] {
  const ends = text.split('-').map(canonicalIp);
  if (addressSpan(text) !== null && ends.every((it) => it !== null)) return ends;
  throw new UsageError(`${JSON.stringify(text)} is not an IP address, or a pool as FIRST-LAST`);
}

function parseSource(text: string): string {
  const prefix = canonicalPrefix(text);
  if (prefix !== null) return prefix;
  throw new UsageError(`--source ${JSON.stringify(text)} is not an IP address or a prefix`);
}
