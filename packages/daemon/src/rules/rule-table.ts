import { actionWords, type Rule, ruleOf } from './rule.ts';

interface Chain {
  /** Which packets its hook gets: those of the firewall itself, or also forwarded ones. null without a hook. */
  hook: 'local' | 'forwarded' | null;
  /** The line with its hook or policy. */
  head: string | null;
  readonly rules: Rule[];
}

/** A table of nftables or iptables, with the structure of its chains. */
export interface RuleTable {
  readonly chains: ReadonlyMap<string, Readonly<Chain>>;
  /** The lines of sets, maps, helpers and other objects, by their names. */
  readonly objects: ReadonlyMap<string, readonly string[]>;
  /** The chains that a forwarded packet can enter without a listed jump. */
  readonly entries: readonly string[];
  /** The rules of all chains that can be reached from those. */
  readonly forwarded: readonly Rule[];
}

/**
 * Reads an entry of `Tables`. It yields after each line.
 *
 * @param isDirector IPVS forwards packets through the input and output hooks
 */
export function* ruleTableOf(
  name: string,
  lines: readonly string[],
  isDirector = false,
): Generator<void, RuleTable> {
  const chains = new Map<string, Chain>();
  const objects = new Map<string, string[]>();
  const rules: [Chain, string][] = [];
  // The input and output hooks of a bridge also get the packets that are routed over it.
  const isIp = !/^nft (?!(?:ip6?|inet) )/.test(name);
  for (const line of lines) {
    yield;
    if (/^flags .*\bdormant\b/.test(line)) return yield* ruleTableOf(name, []);
    const [, nft, saved] = /^chain (\S+): |^(?::|-[AP] )(\S+)/.exec(line) ?? [];
    const id = nft ?? saved;
    if (id === undefined) {
      const object = /(\S+): /.exec(line)?.[1] ?? '';
      if (!objects.has(object)) objects.set(object, []);
      objects.get(object)!.push(line);
      continue;
    }
    const chain = chains.get(id) ?? { hook: builtInHook(saved), head: null, rules: [] };
    chains.set(id, chain);
    const hook = /^chain \S+ type \w+ hook (\w+)/.exec(line)?.[1];
    if (hook) chain.hook = isIp && /^(?:in|out)put$/.test(hook) ? 'local' : 'forwarded';
    if (/^:\S+ -$/.test(line)) chain.hook = null;
    else if (hook || /^(?:-P|:)/.test(line)) chain.head = line;
    else rules.push([chain, line]);
  }
  let nested: Chain | null = null;
  for (const [chain, line] of rules) {
    yield;
    // The lines do not show where an anonymous chain ends.
    if (line.endsWith(' {')) nested = chain;
    chain.rules.push(chain === nested ? opaque(ruleOf(line, chains)) : ruleOf(line, chains));
  }
  return { chains, objects, ...(yield* forwardedPart(chains, isDirector)) };
}

function builtInHook(chain = ''): Chain['hook'] {
  if (/^(?:IN|OUT)PUT$/.test(chain)) return 'local';
  return /^(?:FORWARD|PREROUTING|POSTROUTING)$/.test(chain) ? 'forwarded' : null;
}

function opaque(rule: Rule): Rule {
  const action = `${rule.matches.map((it) => it.text).join('')} ${rule.action}`.trim();
  return { ...rule, matches: [], action, effect: 'unknown' };
}

function* forwardedPart(
  chains: RuleTable['chains'],
  isDirector: boolean,
): Generator<void, Pick<RuleTable, 'entries' | 'forwarded'>> {
  const withHook = (hook: Chain['hook']): string[] =>
    [...chains.keys()].filter((it) => chains.get(it)!.hook === hook);
  const entries = [...withHook('forwarded'), ...(isDirector ? withHook('local') : [])];
  const reached = new Set(entries);
  const forwarded: Rule[] = [];
  let hasVerdictMap = false;
  for (const name of reached) {
    for (const rule of chains.get(name)?.rules ?? []) {
      yield;
      forwarded.push(rule);
      for (const target of rule.targets) reached.add(target);
      if (hasVerdictMap || !actionWords(rule).includes('vmap @')) continue;
      // The elements of a named map change without the rules, and can jump to any chain.
      hasVerdictMap = true;
      for (const target of withHook(null)) {
        entries.push(target);
        reached.add(target);
      }
    }
  }
  return { entries, forwarded };
}
