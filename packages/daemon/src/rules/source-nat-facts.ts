import { isLinkLocal, isLoopback } from '../config/ip.ts';
import {
  addressSpan,
  type Family,
  NAT_PROTOCOLS,
  type NatProtocol,
  SOURCE_NAT_FACT,
  type SourceNat,
  type SourceNatRule,
} from '../setup/source-nat.ts';
import { type FinalRule, nftChains, savedChains } from './rule-syntax.ts';
import type { RulesetTexts } from './ruleset-digest.ts';

/** The addresses of each interface. */
export type Interfaces = Readonly<Record<string, readonly { address: string }[] | undefined>>;

/** Host facts pass through the log. */
const rulesMax = 512;
const textLengthMax = 200;
const masqueradeAddressesMax = 16;

const protocolNames: Readonly<Record<Family, Record<NatProtocol, readonly string[]>>> = {
  4: { tcp: ['tcp', '6'], udp: ['udp', '17'], icmp: ['icmp', '1'] },
  6: { tcp: ['tcp', '6'], udp: ['udp', '17'], icmp: ['ipv6-icmp', 'icmpv6', '58'] },
};

/**
 * The host fact with this firewall's SNAT and masquerade rules. A rule that it cannot tell from a dead one counts as live.
 *
 * @param shown Rewrites the text of a rule.
 */
export function sourceNatFacts(
  { nft, saved }: RulesetTexts,
  interfaces: Interfaces,
  shown: (text: string) => string = (it) => it,
): Readonly<Record<string, string>> {
  const ofIptables = Object.entries(saved).flatMap(([tool, text]) => {
    const family = tool.startsWith('ip6') ? 6 : 4;
    // ip6tables cannot limit echo identifiers.
    const protocols = NAT_PROTOCOLS.filter((it) => family === 4 || it !== 'icmp');
    return savedChains(text, family).map((chain) => ({ chain, protocols }));
  });
  // nft lists the tables of iptables-nft too, without the matches that it does not know.
  const withoutSavedChains = (table: string): string => {
    const family = /^table (ip6?) nat \{/.exec(table)?.[1];
    const text = saved[`${family}tables`] ?? '';
    const nat = /\(nf_tables\)[^\n]*\n\*nat$.*?^COMMIT$/ms.exec(text)?.[0];
    if (nat === undefined) return table;
    const names = new Set(nat.match(/(?<=^-A )\S+/gm));
    return table.replace(/^\tchain (\S+) .*?^\t\}$/gms, (it, name) => (names.has(name) ? '' : it));
  };
  const ofNft = nft
    .split(/^(?=table )/m)
    .flatMap((table) => nftChains(withoutSavedChains(table)))
    .map((chain) => ({ chain, protocols: NAT_PROTOCOLS }));
  const rules: SourceNatRule[] = [];
  let omitted = 0;
  for (const { chain, protocols } of [...ofIptables, ...ofNft]) {
    for (const [position, rule] of chain.entries()) {
      if (rule.action === 'other') continue;
      if (rules.length >= rulesMax) omitted += 1;
      else
        rules.push(
          ...givenOut(
            rule,
            chain.slice(Math.max(0, position - rulesMax), position),
            protocols,
            interfaces,
          ),
        );
    }
  }
  const nat: SourceNat = { rules: rules.map((it) => ({ ...it, text: shown(it.text) })), omitted };
  return { [SOURCE_NAT_FACT]: JSON.stringify(nat) };
}

function givenOut(
  rule: FinalRule,
  earlier: readonly FinalRule[],
  compared: readonly NatProtocol[],
  interfaces: Interfaces,
): SourceNatRule[] {
  const wider = earlier.filter(({ matches }) => matches.every((it) => rule.matches.includes(it)));
  const text = rule.text.slice(0, textLengthMax).replace(/\p{Cc}/gu, ' ');
  const { address, ports } = splitTarget(rule.target);
  const isMasquerade = rule.action === 'masquerade';
  const source = operand(rule, /^(?:-s|ip6? saddr) ([\da-f.:]+)(?:(?<=\.\d+)\/32|\/128)?$/);
  const client = ports === null && !rule.isRandom ? source : null;
  return rule.families.flatMap((family) => {
    const protocols = compared.filter(
      (it) => takes(rule, family, it) && !wider.some((other) => takes(other, family, it)),
    );
    const stated = addressSpan(address) === null ? null : [address];
    const addresses = isMasquerade ? masqueradeAddresses(rule, family, interfaces) : stated;
    return protocols.length === 0
      ? []
      : { text, family, protocols, addresses, isMasquerade, ports, client };
  });
}

function takes({ families, protocols }: FinalRule, family: Family, protocol: NatProtocol): boolean {
  const isNamed = protocolNames[family][protocol].some((it) => protocols?.names.includes(it));
  return families.includes(family) && (protocols === null || isNamed !== protocols.isNegated);
}

/** An IPv6 address has brackets if a port follows. */
function splitTarget(target: string): { address: string; ports: SourceNatRule['ports'] } {
  const found = addressSpan(target) === null ? /^(.*):(\d+)(?:-(\d+))?$/.exec(target) : null;
  const [, address = target, first, last = first] = found ?? [];
  const ports = first === undefined ? null : { first: Number(first), last: Number(last) };
  return { address: address.replace(/[[\]]/g, ''), ports };
}

/** An interface without an address borrows one of another. */
function masqueradeAddresses(rule: FinalRule, family: Family, interfaces: Interfaces): string[] {
  const usable = (list: Interfaces[string] = []): string[] =>
    list
      .map(({ address }) => address)
      .filter((it) => addressSpan(it)?.family === family && !isLoopback(it) && !isLinkLocal(it));
  const name = operand(rule, /^(?:-o|oif|oifname) "?([^\s"]+)"?$/);
  const own = usable(Object.entries(interfaces).find(([it]) => it === name)?.[1]);
  const addresses = own.length > 0 ? own : Object.values(interfaces).flatMap((it) => usable(it));
  return addresses.slice(0, masqueradeAddressesMax);
}

function operand({ matches }: FinalRule, pattern: RegExp): string | null {
  return matches.map((it) => pattern.exec(it)?.[1]).find((it) => it !== undefined) ?? null;
}
