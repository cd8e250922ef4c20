import { canonicalIp, type DaemonConfig } from '../../config/index.ts';
import { ignoringPrefix } from '../../config/warnings.ts';
import { type Finding, failed } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

export interface NatContext {
  readonly config: DaemonConfig;
  /** Addresses that another firewall has or can get: VIPs in keepalived.conf, and the addresses of the other members. */
  readonly elsewhere: readonly string[];
}

const sourceNat = /(?:-j SNAT --to-source |\bsnat (?:ip6? )?(?:prefix )?to )\[?([\da-f.:]+)/gi;
const destinationNat = /(?:\s-d |\bip6? daddr )([\da-f.:]+).*(?:-j DNAT\b|\bdnat\b)/gi;

/** The NAT addresses in the text of the rules with which flows would not survive a failover. */
export function natChecks(rules: string, host: Host, { config, elsewhere }: NatContext): Finding[] {
  const own = new Set(host.addresses().map((address) => canonicalIp(address) ?? address));
  for (const address of [...config.cluster.virtualAddresses, ...elsewhere]) own.delete(address);
  const sources = addressesIn(rules, sourceNat);
  const ownFindings = sources
    .filter((address) => own.has(address))
    .map((address) =>
      failed('nat-not-replicated', 'snat-own', {
        found: `flows have SNAT to ${address}, an address that only this firewall has`,
        meaning: 'such flows stay on this firewall, and break at a failover',
        remedy: 'use a virtual IP, or an address that all firewalls have',
      }),
    );
  const all = new Set([...sources, ...addressesIn(rules, destinationNat)]);
  const ignoredFindings = [...all].flatMap((address) => {
    const prefix = ignoringPrefix(config, address);
    if (prefix === null) return [];
    return failed('nat-not-replicated', 'nat-ignored', {
      found: `the NAT address ${address} is in ${prefix} of capture.filter.ignoreAddresses`,
      meaning: 'flows with NAT to it are not replicated',
      remedy: 'narrow the prefix, or move it to capture.filter.ignoreEndpoints',
    });
  });
  return [...ownFindings, ...ignoredFindings];
}

/** An IPv4 address may be followed by a port. */
function addressesIn(rules: string, pattern: RegExp): readonly string[] {
  const found = Array.from(rules.matchAll(pattern), ([, text = '']) => {
    return canonicalIp(text) ?? canonicalIp(text.replace(/:\d+$/, '')) ?? [];
  });
  return [...new Set(found.flat())];
}
