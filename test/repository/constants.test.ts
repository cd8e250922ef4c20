import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  AddressFamily,
  ConntrackStatus,
  ConntrackTcpFlag,
  ExpectationFlag,
  Protocol,
  TcpState,
} from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';

const packages = join(import.meta.dirname, '..', '..', 'packages');

const plain = (name: string): string => name.toLowerCase().replaceAll('_', '');

/** `name=value` of each constant, under the prefixes that a copy is likely to have. */
function spellings(constants: Readonly<Record<string, number>>, ...prefixes: string[]): string[] {
  return Object.entries(constants).flatMap(([name, value]) =>
    prefixes.map((prefix) => `${prefix}${plain(name)}=${value}`),
  );
}

const known = new Set([
  ...spellings(AddressFamily, '', 'family'),
  ...spellings(Protocol, '', 'protocol', 'proto'),
  ...spellings(ConntrackStatus, '', 'status'),
  ...spellings(ConntrackTcpFlag, '', 'tcp', 'tcpflag'),
  ...spellings(ExpectationFlag, '', 'expect', 'expectation'),
  ...spellings(TcpState, 'tcp', 'tcpstate'),
  `established=${TcpState.established}`,
]);

const anyOf = (constants: object): string => `(?:${Object.values(constants).join('|')})\\b`;
const isSetOrCompared = String.raw`\s*(?:[!=]==|=|:)\s*`;

/** Other forms of a copy. They match code without its comments. */
const patterns: readonly RegExp[] = [
  /\b(?:AF|NFPROTO|IPPROTO|IPS|IP_CT|NF_CT_EXPECT|TCP_CONNTRACK)_\w+\s*=\s*\d/g,
  new RegExp(`[pP]rotocol${isSetOrCompared}${anyOf(Protocol)}`, 'g'),
  new RegExp(`[fF]amily${isSetOrCompared}${anyOf(AddressFamily)}`, 'g'),
  new RegExp(`(?:tcp|sctp|dccp)State${isSetOrCompared}[1-9]`, 'g'),
  /(?:[sS]tatus|tcpFlags\w+)\s*[&|]=?\s*[(~]*(?!0xff\b)\d/g,
  /\w+Status\s*=\s*\(?1 <</g,
  // Lists of protocols, and of closing TCP states.
  /\[(?:1, )?6, (?:17|33|132)\b|\[4, 5, 6, 7, 8\]/g,
  // Tables of names.
  /\b\d+: '(?:tcp|udp)'|\b(?:SYN_RECV|COOKIE_ECHOED|PARTOPEN|SRC_NAT_DONE)\b|'INACTIVE'/gi,
];

/** A number below a comment that gives the kernel's name for it. */
const commented =
  /\b(?:IPS_|IP_CT_|NF_CT_EXPECT_|enum tcp_conntrack).*\n(?:.*\*\/\n)?const \w+ = [(\d]/g;

/** The pieces of a source text that repeat a constant. */
function copiesIn(text: string): string[] {
  const code = text.replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
  const named = [...code.matchAll(/(\w+)\s*[=:]\s*(1 << )?(0x[\da-f]+|\d+)\b/g)].filter(
    ([, name = '', shift, number]) =>
      known.has(`${plain(name)}=${shift ? 1 << Number(number) : Number(number)}`),
  );
  const others = patterns.flatMap((pattern) => [...code.matchAll(pattern)]);
  return [...named, ...others, ...text.matchAll(commented)].map(([match]) => match);
}

describe("the kernel's constants", () => {
  it('are defined only in @raftwall/netlink/constants', () => {
    const copies = readdirSync(packages).flatMap((name) =>
      readdirSync(join(packages, name, 'src'), { recursive: true, encoding: 'utf8' })
        .map((file) => join(name, 'src', file))
        .filter((path) => path.endsWith('.ts') && path !== 'netlink/src/constants.ts')
        .flatMap((path) =>
          copiesIn(readFileSync(join(packages, path), 'utf8')).map((it) => `${path}: ${it}`),
        ),
    );
    expect(copies).toEqual([]);
  });

  it.each([
    'const assured = 1 << 2;',
    'const PROTOCOL_ICMPV6 = 58;',
    'const tcpEstablished = 3;',
    'const beLiberal = 0x08;',
    'const AF_INET = 2;',
    'if (flow.protocol === 6) return;',
    'flow.family = 10;',
    'entry.tcpState = 3;',
    'return entry.status & 4;',
    'new Set([6, 17, 33])',
    "const states = ['syn_sent', 'syn_recv'];",
    '// IPS_SRC_NAT and IPS_DST_NAT.\nconst nat = (1 << 4) | (1 << 5);',
  ])('a copy is found in %j', (text) => {
    expect(copiesIn(text)).not.toEqual([]);
  });

  it('a local name for an imported constant is no copy', () => {
    expect(copiesIn('const assured = ConntrackStatus.assured;')).toEqual([]);
  });
});
