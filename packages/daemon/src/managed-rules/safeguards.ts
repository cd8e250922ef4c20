// The parts of a ruleset whose loss no check after the load can catch. An open firewall stops no session,
// and a server resets a session at its first packet without NAT.
import { withoutComments } from './statements.ts';

/** A base chain without rules that accepts everything, as in Debian's nftables.conf. */
const idleChain = /\{\s*type\s[^;{}\n]{0,200}[;\n]\s*(?:policy\s+accept\b[\s;]*)?\}/g;

const safeguards: readonly (readonly [name: string, declaration: RegExp])[] = [
  ['a forward chain', /\bhook\s+forward\b/],
  ['a forward chain with policy drop', /\bhook\s+forward\b[^{}]{0,500}?\bpolicy\s+drop\b/],
  ['an input chain', /\bhook\s+input\b/],
  ['an input chain with policy drop', /\bhook\s+input\b[^{}]{0,500}?\bpolicy\s+drop\b/],
  ['a NAT chain', /\btype\s+nat\s+hook\b/],
];

/** @returns the names of those that only the earlier file has */
export function lostSafeguards(earlierFile: string, file: string): string[] {
  const before = withoutComments(earlierFile).replace(idleChain, '{}');
  const after = withoutComments(file);
  const lost = safeguards.filter(([, it]) => it.test(before) && !it.test(after));
  const names = lost.map(([name]) => name);
  return names.filter((name) => !names.some((it) => it !== name && it.startsWith(name)));
}
