import type { FlowMatch } from '@raftwall/replicator';
import { overlap, type Prefix, parsePrefixes } from './ip.ts';
import type { ReplicationRule } from './replication-options.ts';
import type { ConfigWarning } from './warning-text.ts';

/** Warns of each replication rule whose flows all match one earlier rule with another mode. */
export function hiddenRuleWarnings(rules: readonly ReplicationRule[]): ConfigWarning[] {
  return rules.flatMap(({ match, mode }, index) => {
    const earlier = rules.slice(0, index).findIndex((it) => contains(it.match, match));
    if (earlier === -1 || rules[earlier]!.mode === mode) return [];
    return {
      found: `replication.rules[${index}] (mode ${mode}) never applies`,
      meaning: `replication.rules[${earlier}] matches its flows first`,
      remedy: 'move it before that rule',
    };
  });
}

function contains(outer: FlowMatch, inner: FlowMatch): boolean {
  const same = (a: unknown, b: unknown): boolean => a === b;
  return (
    covers(outer.protocols, inner.protocols, same) &&
    covers(outer.zones, inner.zones, same) &&
    covers(outer.marks, inner.marks, (a, b) => a.value === b.value && a.mask === b.mask) &&
    covers(outer.ports, inner.ports, (a, b) => a.first <= b.first && b.last <= a.last) &&
    covers(parsePrefixes(outer.prefixes), parsePrefixes(inner.prefixes), containsPrefix)
  );
}

/** An empty list matches every flow. */
function covers<T>(
  outer: readonly T[],
  inner: readonly T[],
  has: (a: T, b: T) => boolean,
): boolean {
  if (outer.length === 0) return true;
  return inner.length > 0 && inner.every((b) => outer.some((a) => has(a, b)));
}

function containsPrefix(outer: Prefix, inner: Prefix): boolean {
  return outer.bits <= inner.bits && overlap(outer, inner);
}
