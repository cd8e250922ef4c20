/**
 * Reads the rules of a chain that decide about source NAT, so that the firewalls' NAT ports can be compared.
 *
 * Only *final* rules count: a packet that matches one leaves the chain. Each is one of three actions:
 *
 *   snat        gives out the addresses and ports of its `target`
 *   masquerade  gives out the address of the outgoing interface
 *   other       gives out no port: it accepts, drops or returns, or maps a prefix one to one
 *
 * An earlier final rule hides a later one for its protocols, if the later one has all of its `matches`.
 *
 * Invariants:
 * - What is not understood stays in `matches` as text. So an unknown match never makes a rule wider, and never hides a live rule.
 * - The protocol and the family are not in `matches`.
 *
 * Example: `oifname "wan" meta l4proto tcp snat to 192.0.2.1:1024-30000` is followed by `oifname "wan" masquerade`. Both have the same
 * matches, so the first hides the second for TCP. The second still gives out any port for UDP and ICMP.
 */
import type { Family } from '../setup/source-nat.ts';
import { type Condition, conditionOf } from './conditions.ts';
import { bareLine, bodyOf, isOfIptables, type Match, splitMatches } from './rule.ts';

export interface FinalRule {
  /** Without comments, counters and logging. */
  readonly text: string;
  readonly families: readonly Family[];
  /** null: all. */
  readonly protocols: Omit<Condition, 'field'> | null;
  /** Its other matches, which are only compared as texts. */
  readonly matches: readonly string[];
  /** Those of the matches that are understood. */
  readonly conditions: readonly Condition[];
  readonly action: 'snat' | 'masquerade' | 'other';
  /** `ADDRESSES`, `ADDRESSES:PORTS` or `:PORTS`, or an expression of nftables. */
  readonly target: string;
  readonly isRandom: boolean;
}

type Statement = Pick<FinalRule, 'action' | 'target' | 'isRandom'> & {
  /** The text before the statement. */
  readonly head: string;
};

/** @returns null if the line is no final rule */
export function finalRuleOf(line: string, ofTable: readonly Family[]): FinalRule | null {
  const isSaved = isOfIptables(line);
  const body = bodyOf(line);
  const statement = isSaved ? savedStatement(body) : nftStatement(body);
  if (statement === null) return null;
  const { head, ...action } = statement;
  const only = isSaved ? null : /(?<!\S)(?:meta nfproto ipv(\d)|ip(6?) )/.exec(body);
  const family = only && (only[1] === '6' || only[2] === '6' ? 6 : 4);
  return {
    ...action,
    ...matchesOf(head, isSaved),
    text: isSaved ? bareLine(line) : body.trim(),
    families: ofTable.filter((it) => family === null || it === family),
  };
}

function matchesOf(
  head: string,
  isSaved: boolean,
): Pick<FinalRule, 'protocols' | 'matches' | 'conditions'> {
  // For a new connection, the protocol of its entry is that of its packet.
  const plainHead = head.replace(/\bct (?:original )?protocol /, 'meta l4proto ');
  const { matches, rest } = splitMatches(plainHead, isSaved);
  const conditions = matches.flatMap((it) => conditionOf(it) ?? []);
  // nft leaves out the protocol that a field implies.
  const implied = /\b(icmp|icmpv6) type echo-request\b|\b(tcp|udp|sctp) [sd]port /.exec(head);
  const protocols =
    conditions.find(({ field }) => field === 'protocol') ??
    (implied && { values: [implied[1] ?? implied[2]!], isNegated: false });
  const texts = [
    ...matches.filter((it) => !isProtocolOrFamily(it)).map(({ text }) => text),
    ...rest,
  ];
  return { protocols, conditions, matches: texts.map((it) => it.trim()) };
}

/** Of ICMP, only echo requests have identifiers that NAT gives out. */
function isProtocolOrFamily(match: Match): boolean {
  const { field, values = [], isNegated } = conditionOf(match) ?? {};
  if (field === 'protocol') return true;
  if (field === 'family') return !isNegated && match.key === 'meta nfproto';
  return field === 'type' && !isNegated && /^(?:echo-request|8|128|any)$/.test(values.join());
}

function savedStatement(body: string): Statement | null {
  const [, head = '', name, options = ''] =
    /^(.*?) -j (SNAT|MASQUERADE|NETMAP|ACCEPT|RETURN)((?: [^"]*)?)$/.exec(body) ?? [];
  if (name === undefined) return null;
  const ports = / --to-ports (\S+)/.exec(options)?.[1];
  return {
    head,
    action: name === 'SNAT' ? 'snat' : name === 'MASQUERADE' ? 'masquerade' : 'other',
    target: / --to-source (\S+)/.exec(options)?.[1] ?? (ports === undefined ? '' : `:${ports}`),
    isRandom: options.includes('--random'),
  };
}

const nftAction =
  /(?<!\S)(?:(?<!(?:status|[=&|,{]) )snat(?= )|masquerade(?= |$)|accept$|return$|drop$)/;

function nftStatement(body: string): Statement | null {
  // A rule of iptables-nft that nft cannot translate.
  if (/\bxt(?: target "?|_)(?:SNAT|MASQUERADE)\b/i.test(body))
    return { head: body, action: 'snat', target: '', isRandom: false };
  const start = body.replace(/"[^"]*"/g, (quoted) => '_'.repeat(quoted.length)).search(nftAction);
  if (start < 0) return null;
  const statement = body.slice(start);
  const [, flags = ''] = /((?:[ ,](?:fully-random|random|persistent))*)$/.exec(statement) ?? [];
  const verb = /^(?:snat(?! (?:ip6? )?prefix )|masquerade)/.exec(statement)?.[0] ?? 'other';
  return {
    head: body.slice(0, start),
    action: verb as FinalRule['action'],
    target: / to (.*)/.exec(statement.slice(0, statement.length - flags.length))?.[1] ?? '',
    isRandom: flags.includes('random'),
  };
}
