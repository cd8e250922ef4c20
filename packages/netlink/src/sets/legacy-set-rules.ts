import { AF_INET, AF_INET6 } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { type CountedRule, LegacyIptables } from '../host/legacy-iptables.ts';

/** Where the options of the match `set` and of the target `SET` have the index of an ipset. */
const indexOffsets: Readonly<Record<string, readonly number[]>> = { set: [0], SET: [0, 4] };
const noIndex = 0xffff;
/** Polls take one part in so many of a core. */
const pace = { parts: 200, minMs: 200 } as const;
/** A read fails if the table changes meanwhile. */
const attemptsMax = 3;

/**
 * Finds out when legacy iptables has replaced the rules that use an ipset. It has no events, and after a reload the rules are the same.
 * But the counters of a new rule start at 0. So that this shows without traffic too, one byte is added to a counter that is still 0.
 */
export class LegacySetRules {
  /** By the index of an ipset: when its rules were last found to be new or gone. */
  readonly changedAtMs = new Map<number, number>();
  readonly #families: readonly LegacyIptables[];
  /** By the same index: the highest byte counter of its rules. */
  #bytes: ReadonlyMap<number, bigint> = new Map();
  #pollAtMs = 0;

  constructor(namespace: string | undefined) {
    this.#families = [AF_INET, AF_INET6].map((it) => new LegacyIptables(it, namespace));
  }

  /** Checks if that is due. */
  poll(): void {
    if (performance.now() >= this.#pollAtMs) this.check();
  }

  /** If the rules cannot be read, they count as changed. */
  check(): void {
    const startMs = performance.now();
    const rules = this.#tryToRead();
    const nowMs = performance.now();
    const [before, after] = [this.#bytes, highestBytes(rules?.flat() ?? [])];
    for (const index of new Set([...before.keys(), ...after.keys()])) {
      const [old, next] = [before.get(index), after.get(index)];
      if (old === undefined || next === undefined || next < old) this.changedAtMs.set(index, nowMs);
    }
    if (rules !== null)
      this.#bytes = highestBytes(this.#families.flatMap((it, at) => marked(it, rules[at]!)));
    this.#pollAtMs = nowMs + Math.max(pace.minMs, pace.parts * (nowMs - startMs));
  }

  /** @returns the rules of each family */
  #tryToRead(): CountedRule[][] | null {
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      try {
        return this.#families.map((it) => it.rulesWith(Object.keys(indexOffsets)));
      } catch (error) {
        if (!(error instanceof NetlinkError)) throw error;
      }
    }
    return null;
  }
}

/** @returns the rules with their new counters */
function marked(iptables: LegacyIptables, rules: readonly CountedRule[]): readonly CountedRule[] {
  const unused = rules.filter(({ bytes }) => bytes === 0n);
  if (unused.length === 0 || !iptables.countByte(unused)) return rules;
  return rules.map((it) => ({ ...it, bytes: it.bytes || 1n }));
}

function highestBytes(rules: readonly CountedRule[]): Map<number, bigint> {
  const highest = new Map<number, bigint>();
  for (const rule of rules) {
    for (const index of indexesOf(rule))
      if (rule.bytes >= (highest.get(index) ?? 0n)) highest.set(index, rule.bytes);
  }
  return highest;
}

function indexesOf({ extensions }: CountedRule): number[] {
  return extensions
    .flatMap(({ name, data }) => indexOffsets[name]!.map((at) => data.readUInt16LE(at)))
    .filter((index) => index !== noIndex);
}
