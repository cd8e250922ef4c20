import { bareLine } from './rule.ts';
import { isUntranslated } from './unread-rules.ts';

/** The lines of a table by chain or other object. */
export type Objects = Map<string, string[]>;

export const builtInChains: readonly string[] = [
  'INPUT',
  'FORWARD',
  'OUTPUT',
  'PREROUTING',
  'POSTROUTING',
];

const baseChain = /^chain \S+ type \w+ hook /;
const nftVerdict = / (?:accept|drop|return|(?:jump|goto) \S+)$/;
/** A rule that needs no extension of iptables, as each tool prints it. */
const plainSaved = /^-A \S+(?: -m (?:tcp|udp)|(?: !)? (?:-[sdiopjg]|--[sd]port) \S+)*$/;
const plainNftMatch = new RegExp(
  [
    ' [io]ifname (?:!= )?"[^"]*"',
    String.raw` ip6? [sd]addr (?:& \S+ )?(?:[!=]= )?[\da-f.:/]+`,
    String.raw` (?:meta l4proto|ip protocol|ip6 nexthdr|(?:tcp|udp) [sd]port) (?:!= )?[\w-]+`,
  ].join('|'),
  'g',
);

/**
 * The part of a table that `iptables-save` does not show in full. That tool leaves out base chains with other names or priorities,
 * and all sets. It even prints a rule without the matches that it does not know. It yields after each line.
 *
 * @param hasHiddenChains the tool has reported base chains that it does not list
 * @returns the chains with such rules, all chains that lead to or from them, and the other objects; empty if there is no such chain
 */
export function* nativePart(
  nft: Objects,
  saved: Objects,
  hasHiddenChains: boolean,
): Generator<void, Objects> {
  const chains: Objects = new Map();
  const native = new Set<string>();
  for (const [object, lines] of nft) {
    if (!object.startsWith('chain ')) continue;
    const name = object.slice('chain '.length);
    const head = lines.filter((it) => baseChain.test(it));
    const rules = lines.filter((it) => !baseChain.test(it));
    const savedRules = saved.get(name)?.filter((it) => it.startsWith('-A ')) ?? [];
    const isHidden = !builtInChains.includes(name) || (hasHiddenChains && !saved.has(name));
    if (head.length > 0 && isHidden) native.add(object);
    for (const [at, rule] of rules.entries()) {
      // The rules may have changed between the two listings.
      const savedRule = savedRules.length === rules.length ? savedRules[at] : undefined;
      if (isUntranslated(rule)) rules[at] = savedRule ?? rule;
      else if (!isShown(rule, savedRule)) native.add(object);
      yield;
    }
    chains.set(object, [...head, ...rules]);
  }
  if (native.size === 0) return new Map();
  const kept = yield* connectedChains(native, nft);
  return new Map([...nft, ...chains].filter(([it]) => kept.has(it) || !chains.has(it)));
}

function isShown(rule: string, savedRule: string | undefined): boolean {
  // An extension without a translation, such as a comment, leaves a space or a remark.
  const bare = bareLine(rule).replace(/ {2,}/g, ' ').trimEnd();
  if (bare.includes(' # ')) return true;
  if (/^chain \S+:$/.test(bare.replace(plainNftMatch, '').replace(nftVerdict, ''))) return true;
  // iptables gives each of its rules a counter.
  if (!/ counter\b/.test(rule)) return false;
  if (savedRule === undefined) return true;
  const bareSaved = bareLine(savedRule);
  const hasTarget = bareSaved.includes(' -j ') && !nftVerdict.test(bare);
  if (plainSaved.test(bareSaved) && !hasTarget) return false;
  // iptables prints some native expressions as these extensions. None of them takes a set.
  const mayBeNative =
    !hasTarget && !/ -m (?!(?:tcp|udp|limit|mark|ttl|hl|pkttype) )/.test(bareSaved);
  return !(mayBeNative && / (?:\{|@[^\s,]+(?!\S))/.test(bare));
}

/** Adds the chains that lead to these, and then the chains that any of them leads to. */
function* connectedChains(chains: ReadonlySet<string>, nft: Objects): Generator<void, Set<string>> {
  const regular = [...nft.keys()].filter((it) => !baseChain.test(nft.get(it)![0]!));
  const callers = new Map([...nft.keys()].map((it) => [it, new Set<string>()]));
  const targets = new Map([...nft.keys()].map((it) => [it, new Set<string>()]));
  for (const [chain, lines] of nft) {
    for (const line of lines) {
      const named = Array.from(
        line.matchAll(/ (?:jump|goto) ([^\s,]+)/g),
        (it) => `chain ${it[1]}`,
      );
      for (const target of line.includes('vmap @') ? regular : named) {
        callers.get(target)?.add(chain);
        targets.get(chain)!.add(target);
      }
      yield;
    }
  }
  const connected = new Set(chains);
  for (const neighbors of [callers, targets]) {
    for (const chain of connected) for (const it of neighbors.get(chain) ?? []) connected.add(it);
  }
  return connected;
}
