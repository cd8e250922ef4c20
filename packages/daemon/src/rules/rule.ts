/** A condition that only reads the packet or its flow. */
export interface Match {
  readonly text: string;
  /** As the tool writes it: `-i`, `ip saddr`. */
  readonly key: string;
  /** `other`: a mask, a concatenation or an inequality. */
  readonly relation: 'is' | 'is-not' | 'other';
  readonly value: string;
}

/**
 * - `none`: it only logs or counts.
 * - `final`: a packet to which the action applies leaves the chain.
 * - `jump`: the packet may return from another chain.
 * - `unknown`: the rest of the rule may do anything.
 */
type Effect = 'none' | 'final' | 'jump' | 'unknown';

/** A rule of nftables or iptables, as far as it is understood. */
export interface Rule {
  /** As in `Tables`. */
  readonly line: string;
  /** The leading ones. */
  readonly matches: readonly Match[];
  /** All that follows them. */
  readonly action: string;
  readonly effect: Effect;
  /** The chains that it jumps or goes to. */
  readonly targets: readonly string[];
}

interface Syntax {
  /** Its first group is text to keep. */
  readonly remark: RegExp;
  /** Its groups are `key`, `value`, and `odd` for a negation or another operator. */
  readonly match: RegExp;
  readonly quoted: RegExp;
  readonly target: RegExp;
  readonly effects: readonly (readonly [RegExp, Effect])[];
}

const { raw } = String;
const nftKey = [
  '[io]if(?:name)?',
  'meta (?:l4proto|nfproto|mark|pkttype|protocol)',
  '(?:ip6?|ether) (?:[sd]addr|protocol|nexthdr)',
  '(?:tcp|udp|sctp|dccp|th) (?:[sd]port|flags)',
  'icmp(?:v6)? (?:type|code)',
  'ct (?:state|status|mark|direction|helper)',
  'fib [sd]addr type',
].join('|');
const nftValue = raw`(?:\{[^{}]*\}|\([^()]*\)|"[^"]*"|(?!set |v?map )[\w@:]\S*)`;
const nftOperation = `(?: [.] (?:${nftKey}))*(?: & ${nftValue})?(?: (?:[!=<>]=|[<>]))?`;
const logOption = raw`prefix "[^"]*"|(?:level|group|snaplen|queue-threshold|flags(?: ip| tcp)?) \S+`;

const nft: Syntax = {
  remark: new RegExp(
    raw`("[^"]*"| (?:jump|goto) \S+)| (?:comment "[^"]*"|counter(?: name "[^"]*")?(?! name)|log(?: (?:${logOption}))*)(?!\S)`,
    'g',
  ),
  match: new RegExp(
    raw` (?<key>${nftKey})(?<odd>${nftOperation}) (?<value>${nftValue}(?: [./|] ${nftValue})*)(?!\S)`,
    'gy',
  ),
  quoted: /"[^"]*"/g,
  target: /(?<=\b(?:jump|goto) )[^\s,{]+/g,
  effects: [
    [/^(?:continue|limit rate (?:over )?\d+\/\w+(?: burst \d+ packets)?|)$/, 'none'],
    [/^(?:accept|drop|return|goto \S+|reject(?: with [\w -]+)?)$/, 'final'],
    [/^(?:[sd]nat|masquerade|redirect)(?: ip6?)?(?: to \S+)?(?: [a-z,-]+)?$/, 'final'],
    [/^jump \S+$/, 'jump'],
  ],
};

const savedQuoted = /"(?:[^"\\]|\\.)*"/g;
const savedModule =
  'tcp|udp|sctp|icmp6?|multiport|state|conntrack|mark|connmark|addrtype|iprange|mac|set';
const savedKey = raw`-[sdiop]|--(?:[sd]?ports?|(?:ct)?state|mark|\w+-(?:type|range)|mac-source|(?:tcp-flags|match-set) \S+)`;

const saved: Syntax = {
  remark: new RegExp(
    raw`(${savedQuoted.source})| -m comment --comment (?:${savedQuoted.source}|\S+)`,
    'g',
  ),
  match: new RegExp(
    raw`(?: -m (?:${savedModule}))?(?<odd> !)? (?<key>${savedKey}) (?<value>\S+)`,
    'gy',
  ),
  quoted: savedQuoted,
  target: /(?<=(?:^| )-[jg] )\S+/g,
  effects: [
    [/^(?:-m limit(?: --limit\S* \S+)* ?)?(?:-j (?:LOG|NFLOG|TRACE)(?: .*)?)?$/, 'none'],
    [
      /^-g \S+$|^-j (?:ACCEPT|DROP|RETURN|REJECT|[SD]NAT|MASQUERADE|REDIRECT|NETMAP)(?!\S)/,
      'final',
    ],
  ],
};

/** A key that follows a dot is part of a concatenation. */
const anywhere = {
  nft: new RegExp(raw`(?<! \.)${nft.match.source}`, 'g'),
  saved: new RegExp(saved.match.source, 'g'),
};

const head = /^(?:-A \S+|chain \S+:|)/;

export function isOfIptables(line: string): boolean {
  return line.startsWith('-');
}

function syntaxOf(line: string): Syntax {
  return isOfIptables(line) ? saved : nft;
}

/** What follows the name of the chain, without comments, counters and logging. It begins with a space. */
export function bodyOf(line: string): string {
  return line.replace(head, '').replace(syntaxOf(line).remark, '$1');
}

/** A line of `Tables` without comments, counters and logging. */
export function bareLine(line: string): string {
  return head.exec(line)![0] + bodyOf(line);
}

/** The action without its quoted texts, in which any word may occur. */
export function actionWords({ line, action }: Pick<Rule, 'line' | 'action'>): string {
  return action.replace(syntaxOf(line).quoted, '""');
}

/** The action, with other names for the chains that it leads to. */
export function renamedAction(
  { line, action, targets }: Rule,
  names: ReadonlyMap<string, string>,
): string {
  if (targets.length === 0) return action;
  return action.replace(syntaxOf(line).target, (it) => names.get(it) ?? it);
}

function matchOf(found: RegExpExecArray): Match {
  const { key = '', value = '', odd } = found.groups!;
  const isNegated = odd === ' !' || odd === ' !=';
  return { text: found[0], key, relation: isNegated ? 'is-not' : odd ? 'other' : 'is', value };
}

/** In a listing of legacy iptables without its tool, a checksum after a module's name stands for unknown options. */
const plainModule = / -m (?:tcp|udp|icmp6?|multiport|state|conntrack)\b(?! #)/g;

/**
 * Finds all matches that are understood, and not only the leading ones.
 *
 * @param text a part of `bodyOf`, without the rule's verdict
 * @returns those matches, and the texts between them
 */
export function splitMatches(text: string, isSaved: boolean): { matches: Match[]; rest: string[] } {
  const pattern = isSaved ? anywhere.saved : anywhere.nft;
  const plain = isSaved ? text.replace(plainModule, '') : text;
  const rest = plain.replace(pattern, '\n').split('\n');
  return {
    matches: Array.from(plain.matchAll(pattern), matchOf),
    rest: rest.map((it) => it.trim()).filter((it) => it !== ''),
  };
}

/** @param chains iptables writes a jump as it writes any other target */
export function ruleOf(line: string, chains: { has(name: string): boolean }): Rule {
  const [syntax, body] = [syntaxOf(line), bodyOf(line)];
  const matches: Match[] = [];
  let end = 0;
  for (let found = syntax.match.exec(body); found !== null; found = syntax.match.exec(body)) {
    matches.push(matchOf(found));
    end = syntax.match.lastIndex;
  }
  const action = body.slice(end + 1);
  const named = actionWords({ line, action }).match(syntax.target) ?? [];
  const targets = named.filter((it) => syntax === nft || chains.has(it));
  const effect =
    action === `-j ${targets[0]}`
      ? 'jump'
      : (syntax.effects.find(([pattern]) => pattern.test(action))?.[1] ?? 'unknown');
  return { line, matches, action, effect, targets };
}
