import type { RulesetTexts } from './rule-lines.ts';

/** It gives a packet to a local socket without NAT. */
export const transparentProxyRule = /\btproxy\b|\bsocket transparent\b|-j TPROXY\b|-m socket\b/;
export const timeoutPolicyRule = /\bct timeout set\b|-j CT\b.* --timeout /m;

/** @returns whether the present rules match the pattern; null until they are listed. Each listing is searched once. */
export function ruleSearch(
  ruleset: { readonly texts: RulesetTexts | null },
  pattern: RegExp,
): () => boolean | null {
  const results = new WeakMap<RulesetTexts, boolean>();
  return () => {
    const { texts } = ruleset;
    if (texts === null) return null;
    const isFound =
      results.get(texts) ??
      [texts.nft, ...Object.values(texts.saved)].some((it) => pattern.test(it));
    results.set(texts, isFound);
    return isFound;
  };
}
