import type { ControlPacket, PacketField } from './control-packets.ts';
import { bareLine, type Rule } from './rule.ts';

interface Condition {
  readonly field: PacketField | 'interface';
  readonly values: readonly string[];
  readonly isNegated: boolean;
}

/** An input or output rule, reduced to the fields that all packets of a control protocol share. */
export interface LocalRule {
  readonly conditions: readonly Condition[];
  /** Its other matches, such as addresses. With any, it applies only to some packets. */
  readonly rest: string;
  readonly verdict: 'accept' | 'drop' | 'return' | 'jump' | 'goto';
  readonly target: string;
}

const keys: readonly (readonly [Condition['field'], string])[] = [
  ['interface', '-[io]|[io]if(?:name)?'],
  ['family', 'meta (?:nfproto|protocol)'],
  ['protocol', '-p|meta l4proto|ip protocol|ip6 nexthdr'],
  ['port', '--d?ports?|(?:tcp|udp|th) dport'],
  ['type', '--icmpv6-type|icmpv6 type'],
  ['state', '--(?:ct)?state|ct state'],
];
/** They do not match a named set, a mask or a concatenation. */
const conditionPatterns = keys.map(([field, key]) => ({
  field,
  pattern: new RegExp(
    String.raw`(?<! \.)( !)? (?:${key})( !=)? (\{[^{}]*\}|(?!vmap )["\w]\S*)(?!\S| [|/] )`,
    'g',
  ),
}));
/** nft leaves out the family and the protocol that a header implies. */
const header =
  / (ip6?|tcp|udp|sctp|dccp|icmp|icmpv6|igmp|esp|ah) (?=[sd](?:addr|port)|protocol|nexthdr|hoplimit|ttl|flags|type|code|spi)/g;
const verdictPattern =
  / (?:(accept|drop|return)|reject(?: with .*)?|(jump|goto) (\S+)|-([jg]) (\S+).*)$/;
const savedVerdicts = new Map<string, LocalRule['verdict']>([
  ['ACCEPT', 'accept'],
  ['DROP', 'drop'],
  ['REJECT', 'drop'],
  ['RETURN', 'return'],
]);
/** The names of modules. In a listing of legacy iptables without its tool, a checksum stands for unknown options. */
const filler = / -m (?:tcp|udp|icmp6|multiport|state|conntrack)\b(?! #)/g;

/** One for each verdict of the rule. A named verdict map may accept any packet. */
export function localRulesOf({ line, targets }: Rule): LocalRule[] {
  const body = bareLine(line).replace(/^\S+ \S+/, '');
  const [, key, elements] = /^(.*) vmap \{ (.*) \}$/.exec(body) ?? [];
  const texts = elements?.split(', ').map((it) => `${key} ${it.replace(' : ', ' ')}`) ?? [
    body.replace(/ vmap @\S+$/, '$& accept'),
  ];
  return texts.flatMap((it) => parse(it, targets) ?? []);
}

function parse(text: string, chains: readonly string[]): LocalRule | null {
  const found = verdictPattern.exec(text);
  if (found === null) return null;
  const [, final, jump, chain, flag, name = ''] = found;
  const savedJump = flag === 'g' ? 'goto' : 'jump';
  const saved = chains.includes(name) ? savedJump : savedVerdicts.get(name);
  const verdict = flag ? saved : ((final ?? jump ?? 'drop') as LocalRule['verdict']);
  if (verdict === undefined) return null;
  return { ...conditionsOf(text.slice(0, found.index)), verdict, target: chain ?? name };
}

function conditionsOf(text: string): Pick<LocalRule, 'conditions' | 'rest'> {
  const conditions = Array.from(text.matchAll(header), ([, name = '']): Condition => {
    const field = name.startsWith('ip') ? 'family' : 'protocol';
    return { field, values: [name], isNegated: false };
  });
  let rest = text.replace(filler, '');
  for (const { field, pattern } of conditionPatterns) {
    for (const [match, before, after, value = ''] of rest.matchAll(pattern)) {
      const values = value.replace(/^\{ | \}$|"/g, '').split(/, ?/);
      conditions.push({ field, values, isNegated: Boolean(before ?? after) });
      rest = rest.replace(match, '');
    }
  }
  return { conditions, rest: rest.trim() };
}

/** Whether it can match the packet on some interface. */
export function canMatch({ conditions }: LocalRule, { fields }: ControlPacket): boolean {
  return conditions.every(
    ({ field, values, isNegated }) =>
      field === 'interface' || values.some((it) => covers(it, fields[field])) !== isNegated,
  );
}

function covers(value: string, words: readonly string[]): boolean {
  const [, first, last = first] = /^(\d+)(?:[-:](\d+)|\/0)?$/.exec(value) ?? [];
  if (first === undefined) return words.includes(value.toLowerCase());
  return Number(first) <= Number(words[0]) && Number(words[0]) <= Number(last);
}

/** Whether it was written for this protocol: it has its port, or its number if it has no ports. */
export function namesProtocol({ conditions, rest }: LocalRule, { fields }: ControlPacket): boolean {
  const field = fields.port.length > 0 ? 'port' : 'protocol';
  const values = conditions.flatMap((it) => (it.field === field && !it.isNegated ? it.values : []));
  const concatenated = rest.includes(' . ') ? rest.split(/,? /) : [];
  // BFD is often given as a range from its first port.
  return [...values, ...concatenated].some((it) =>
    fields[field].includes(it.toLowerCase().replace(/[-:]\d+$/, '')),
  );
}
