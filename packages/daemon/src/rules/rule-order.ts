import { intersects, type PacketRanges, rangesOf } from './packet-ranges.ts';
import type { Rule } from './rule.ts';

/** A rule, and a text that is equal for rules that do the same. */
export interface Step {
  readonly rule: Rule;
  readonly text: string;
}

/** The cost grows with the square of the length. In longer chains, only neighbors with the same action change places. */
const pairwiseRulesMax = 512;
const sortedAtOnceMax = 1_024;

/**
 * The one order that all chains share which differ only in ways that no packet can notice. Each rule moves up to the last one that
 * must precede it, and the rules of each such tier are sorted.
 *
 * @param rewritesHeaders a rule of this table changes addresses or ports, and lets the packet continue
 */
export function* canonicalOrder(
  steps: readonly Step[],
  rewritesHeaders: boolean,
): Generator<void, Step[]> {
  const isShort = steps.length <= pairwiseRulesMax;
  const tiers: (Step & { readonly ranges: PacketRanges | null })[][] = [];
  for (const { rule, text } of steps) {
    const ranges = isShort ? rangesOf(rule) : null;
    const commutes = (other: (typeof tiers)[0][0]): boolean => {
      const areFinal = rule.effect === 'final' && other.rule.effect === 'final';
      if (areFinal && rule.action === other.rule.action) return true;
      for (const [field, own] of ranges ?? []) {
        const isFixed =
          areFinal || field === 'in' || field === 'out' || (field !== 'state' && !rewritesHeaders);
        const others = other.ranges?.get(field);
        if (isFixed && others?.every((it) => !own.some((range) => intersects(it, range))))
          return true;
      }
      return false;
    };
    const at = 1 + tiers.findLastIndex((it) => !(isShort ? it.every(commutes) : commutes(it[0]!)));
    tiers[at] ??= [];
    tiers[at].push({ rule, text, ranges });
    yield;
  }
  const ordered: Step[] = [];
  for (const tier of tiers) for (const step of yield* sorted(tier)) ordered.push(step);
  return ordered;
}

/** A merge sort, because it can yield. */
function* sorted(steps: readonly Step[]): Generator<void, Step[]> {
  yield;
  if (steps.length <= sortedAtOnceMax) return steps.toSorted((a, b) => (a.text < b.text ? -1 : 1));
  const left = yield* sorted(steps.slice(0, steps.length >> 1));
  const right = yield* sorted(steps.slice(left.length));
  const merged: Step[] = [];
  for (let [l, r] = [0, 0]; merged.length < steps.length; ) {
    const isLeft = r === right.length || (l < left.length && left[l]!.text < right[r]!.text);
    merged.push(isLeft ? left[l++]! : right[r++]!);
    if (merged.length % sortedAtOnceMax === 0) yield;
  }
  return merged;
}
