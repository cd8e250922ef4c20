import type { Family } from '../setup/source-nat.ts';

/** A rule that ends a packet's way through its chain, in the same terms for nftables and iptables. */
export interface FinalRule {
  /** Without comments and counters. */
  readonly text: string;
  readonly families: readonly Family[];
  /** Names or numbers; null: all. */
  readonly protocols: { readonly names: readonly string[]; readonly isNegated: boolean } | null;
  /** Its other matches, which are only compared as texts. */
  readonly matches: readonly string[];
  /** `other` accepts, drops or returns, or maps a prefix one to one. */
  readonly action: 'snat' | 'masquerade' | 'other';
  /** `ADDRESSES`, `ADDRESSES:PORTS` or `:PORTS`, or an expression of nftables. */
  readonly target: string;
  readonly isRandom: boolean;
}

/** The rules of each chain in the output of `iptables-save`, table `nat` only. */
export function savedChains(text: string, family: Family): readonly (readonly FinalRule[])[] {
  const chains = new Map<string, FinalRule[]>();
  const table = /^\*nat$.*?^COMMIT$/ms.exec(text)?.[0] ?? '';
  for (const [line, chain = ''] of table.matchAll(/^-A (\S+) .*$/gm)) {
    const rules = chains.get(chain) ?? [];
    chains.set(chain, rules);
    rules.push(
      ...savedRule(line.replace(/ -m comment --comment (?:"(?:\\.|[^"\\])*"|\S+)/g, ''), family),
    );
  }
  return [...chains.values()];
}

function savedRule(text: string, family: Family): FinalRule[] {
  const [, head = '', name, options = ''] =
    /^-A \S+(.*?) -j (SNAT|MASQUERADE|NETMAP|ACCEPT|RETURN)((?: [^"]*)?)$/.exec(text) ?? [];
  if (name === undefined) return [];
  const [protocol = '', not, names] = / (! )?-p (\S+)/.exec(head) ?? [];
  const rest = head
    .replace(protocol, '')
    .replace(/ -m (?:tcp|udp|icmp6?)\b| --icmp(?:v6)?-type (?:8|128|any)\b/g, '');
  const ports = / --to-ports (\S+)/.exec(options)?.[1];
  return [
    {
      ...{ text, families: [family], isRandom: options.includes('--random') },
      protocols: names === undefined ? null : { names: [names], isNegated: not !== undefined },
      matches: rest.split(/(?<!!) (?=-|! )/).filter((it) => it !== ''),
      action: name === 'SNAT' ? 'snat' : name === 'MASQUERADE' ? 'masquerade' : 'other',
      target: / --to-source (\S+)/.exec(options)?.[1] ?? (ports === undefined ? '' : `:${ports}`),
    },
  ];
}

/** The rules of each chain with source NAT in one table of `nft list ruleset`. A nested chain counts as another one, and so do the rules after it. */
export function nftChains(table: string): readonly (readonly FinalRule[])[] {
  const family = /^table (\S+)/.exec(table)?.[1] ?? '';
  const families = ({ ip: [4], ip6: [6], inet: [4, 6] } as const)[family as 'ip'];
  if (families === undefined || /^\tflags .*\bdormant\b/m.test(table)) return [];
  const chains = table.match(/^\tchain .*?^\t\}$/gms) ?? [];
  return chains
    .filter((chain) => /snat|masquerade/i.test(chain))
    .flatMap((chain) => chain.split(/\{$|^\t+\}$/m))
    .map((part) => part.split('\n').flatMap((line) => nftRule(line, families)));
}

const nftAction =
  /(?<!\S)(?:(?<!(?:status|[=&|,{]) )snat(?= )|masquerade(?= |$)|accept$|return$|drop$)/;
const nftProtocol =
  /\b(?:meta l4proto|ip protocol|ip6 nexthdr|ct (?:original )?protocol) (!= )?(?:\{ ([^}]+) \}|([\w-]+))/;
const nftEcho = /\b(icmp|icmpv6) type echo-request\b/;
const nftMatchStart = /(?<! \.) (?=(?:[io]if(?:name|group)?|ip6?|meta|ct|tcp|udp|th|fib) )/;

function nftRule(line: string, ofTable: readonly Family[]): FinalRule[] {
  const text = line
    .replace(/ comment "[^"]*"|(?<!\S)counter(?: name "[^"]*"| packets \d+ bytes \d+)? /g, '')
    .trim();
  // A rule of iptables-nft that nft cannot translate.
  if (/\bxt(?: target "?|_)(?:SNAT|MASQUERADE)\b/i.test(text)) {
    return [
      {
        text,
        families: ofTable,
        protocols: null,
        matches: [text],
        action: 'snat',
        target: '',
        isRandom: false,
      },
    ];
  }
  const start = text.replace(/"[^"]*"/g, (quoted) => '_'.repeat(quoted.length)).search(nftAction);
  if (start < 0) return [];
  const [head, statement] = [text.slice(0, start), text.slice(start)];
  const [protocol = '', not, set, name] = nftProtocol.exec(head) ?? [];
  const names =
    set ?? name ?? nftEcho.exec(head)?.[1] ?? /\b(tcp|udp|sctp) [sd]port /.exec(head)?.[1];
  const rest = head
    .replace(protocol, '')
    .replace(nftEcho, '')
    .replace(/\bmeta nfproto ipv[46]/, '');
  const [, flags = ''] = /((?:[ ,](?:fully-random|random|persistent))*)$/.exec(statement) ?? [];
  const only = /(?<!\S)(?:meta nfproto ipv(\d)|ip(6?) )/.exec(text);
  const family = only && (only[1] === '6' || only[2] === '6' ? 6 : 4);
  const verb = /^(?:snat(?! (?:ip6? )?prefix )|masquerade)/.exec(statement)?.[0] ?? 'other';
  return [
    {
      ...{ text, action: verb as FinalRule['action'], isRandom: flags.includes('random') },
      families: ofTable.filter((it) => family === null || it === family),
      protocols:
        names === undefined ? null : { names: names.split(', '), isNegated: not !== undefined },
      matches: rest
        .split(nftMatchStart)
        .map((it) => it.trim())
        .filter((it) => it !== ''),
      target: / to (.*)/.exec(statement.slice(0, statement.length - flags.length))?.[1] ?? '',
    },
  ];
}
