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
import type { Field } from './conditions.ts';
import type { FinalRule } from './nat-rule.ts';
import { finalRuleOf } from './nat-rule.ts';
import type { Objects } from './native-part.ts';
import type { RulesetTexts } from './rule-lines.ts';
import { isBlockEnd, isDormant, objectsOf } from './rule-lines.ts';

/** The addresses of each interface. */
export type Interfaces = Readonly<Record<string, readonly { address: string }[] | undefined>>;

/** The fact is part of each member's profile. */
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
export function* sourceNatFacts(
  texts: RulesetTexts,
  interfaces: Interfaces,
  shown: (text: string) => string = (it) => it,
): Generator<void, Readonly<Record<string, string>>> {
  const rules: SourceNatRule[] = [];
  let omitted = 0;
  for (const [table, objects] of yield* objectsOf(texts, [])) {
    // ip6tables cannot limit echo identifiers.
    const protocols = NAT_PROTOCOLS.filter((it) => it !== 'icmp' || !table.startsWith('ip6tables'));
    for (const chain of yield* natChains(table, objects)) {
      for (const [position, rule] of chain.entries()) {
        if (rule.action === 'other') continue;
        const earlier = (): FinalRule[] => chain.slice(Math.max(0, position - rulesMax), position);
        if (rules.length >= rulesMax) omitted += 1;
        else rules.push(...givenOut(rule, earlier(), protocols, interfaces));
        yield;
      }
    }
  }
  const nat: SourceNat = { rules: rules.map((it) => ({ ...it, text: shown(it.text) })), omitted };
  return { [SOURCE_NAT_FACT]: JSON.stringify(nat) };
}

/** The final rules of each chain with source NAT. An anonymous chain counts as another chain, and so do the rules after it. */
function* natChains(table: string, objects: Objects): Generator<void, FinalRule[][]> {
  const families = familiesOf(table);
  if (families.length === 0 || isDormant(objects)) return [];
  const chains: FinalRule[][] = [];
  for (const lines of objects.values()) {
    if (!lines.some((it) => /snat|masquerade/i.test(it))) continue;
    chains.push([]);
    for (const line of lines.filter((it) => /^(?:-A|chain) /.test(it))) {
      const rule = finalRuleOf(line, families);
      if (line.endsWith(' {') || isBlockEnd(line)) chains.push([]);
      else if (rule !== null) chains.at(-1)!.push(rule);
      yield;
    }
  }
  return chains;
}

/** @returns none if the table cannot have source NAT */
function familiesOf(table: string): readonly Family[] {
  if (table.startsWith('nft inet ')) return [4, 6];
  if (/^(?:nft ip6 |ip6tables\S* nat$)/.test(table)) return [6];
  return /^(?:nft ip |iptables\S* nat$)/.test(table) ? [4] : [];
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
  const source =
    /^([\da-f.:]+)(?:(?<=\.\d+)\/32|\/128)?$/.exec(onlyValue(rule, 'source'))?.[1] ?? null;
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
  const isNamed = protocolNames[family][protocol].some((it) => protocols?.values.includes(it));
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
  const name = onlyValue(rule, 'out');
  const own = usable(Object.entries(interfaces).find(([it]) => it === name)?.[1]);
  const addresses = own.length > 0 ? own : Object.values(interfaces).flatMap((it) => usable(it));
  return addresses.slice(0, masqueradeAddressesMax);
}

/** @returns an empty text unless the rule matches exactly one value of the field */
function onlyValue({ conditions }: FinalRule, field: Field): string {
  const found = conditions.find(
    (it) => it.field === field && !it.isNegated && it.values.length === 1,
  );
  return found?.values[0] ?? '';
}
