import type { Field } from './conditions.ts';
import { conditionOf } from './conditions.ts';
import type { ControlPacket, PacketField } from './control-packets.ts';
import type { Rule } from './rule.ts';
import { bodyOf, isOfIptables, splitMatches } from './rule.ts';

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

/** The fields of a control packet, by the fields that a rule tests. */
const localFields: Partial<Record<Field, Condition['field']>> = {
  in: 'interface',
  out: 'interface',
  family: 'family',
  protocol: 'protocol',
  dport: 'port',
  port: 'port',
  type: 'type',
  state: 'state',
};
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

/** One for each verdict of the rule. A named verdict map may accept any packet. */
export function localRulesOf({ line, targets }: Rule): LocalRule[] {
  const body = bodyOf(line);
  const [, key, elements] = /^(.*) vmap \{ (.*) \}$/.exec(body) ?? [];
  const texts = elements?.split(', ').map((it) => `${key} ${it.replace(' : ', ' ')}`) ?? [
    body.replace(/ vmap @\S+$/, '$& accept'),
  ];
  return texts.flatMap((it) => parse(it, isOfIptables(line), targets) ?? []);
}

function parse(text: string, isSaved: boolean, chains: readonly string[]): LocalRule | null {
  const found = verdictPattern.exec(text);
  if (found === null) return null;
  const [, final, jump, chain, flag, name = ''] = found;
  const savedJump = flag === 'g' ? 'goto' : 'jump';
  const saved = chains.includes(name) ? savedJump : savedVerdicts.get(name);
  const verdict = flag ? saved : ((final ?? jump ?? 'drop') as LocalRule['verdict']);
  if (verdict === undefined) return null;
  return { ...conditionsOf(text.slice(0, found.index), isSaved), verdict, target: chain ?? name };
}

function conditionsOf(text: string, isSaved: boolean): Pick<LocalRule, 'conditions' | 'rest'> {
  const conditions = Array.from(text.matchAll(header), ([, name = '']): Condition => {
    const field = name.startsWith('ip') ? 'family' : 'protocol';
    return { field, values: [name], isNegated: false };
  });
  const { matches, rest } = splitMatches(text, isSaved);
  for (const match of matches) {
    const condition = conditionOf(match);
    const field = condition && localFields[condition.field];
    if (field) conditions.push({ ...condition, field });
    else rest.push(match.text.trim());
  }
  return { conditions, rest: rest.join(' ') };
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
