import type { Ipset, LegacySetRules } from '@raftwall/netlink';

/** What a firewall knows of the rules that use ipsets. */
export interface IpsetRules {
  /** Of iptables-nft, by the index of an ipset. */
  readonly ruleDeletedAtMs: ReadonlyMap<number, number>;
  readonly legacyRules: LegacySetRules;
}

/** The kernel releases the set of a deleted rule within this time. */
const releaseMs = 500;

/**
 * An ipset that is destroyed and restored between two checks looks as if a script had swapped it, or had deleted its run-time elements.
 * But it can be destroyed only after its rules. So its changes count as a reload if its rules have changed too.
 */
export class IpsetReloads {
  readonly #kernel: Ipset;
  readonly #rules: IpsetRules;
  /** The elements are known as of this time, and a reload after it has to delete rules first. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  #index = -1;
  #isUsed = false;
  /** New rules count as a change too, because the old ones may have been deleted before raftwalld started. */
  #usedSinceMs = Number.NEGATIVE_INFINITY;

  constructor(kernel: Ipset, rules: IpsetRules) {
    this.#kernel = kernel;
    this.#rules = rules;
  }

  /** The set has rules again after a change. Until the next dump, a deleted element would come back. */
  get needsDump(): boolean {
    return this.#changedAtMs([this.#kernel.index]) > this.#sinceMs && this.isProtected;
  }

  /** Whether rules keep the set from being destroyed now. */
  get isProtected(): boolean {
    const changedAtMs = this.#changedAtMs([this.#kernel.index]);
    return this.#isUsed && changedAtMs < performance.now() - releaseMs;
  }

  /** Call it after each `describe`. */
  onDescribed(isUsed: boolean): void {
    if (isUsed && !this.#isUsed) this.#usedSinceMs = performance.now();
    this.#isUsed = isUsed;
    this.#rules.legacyRules.poll();
  }

  /** The changes of the rules so far belong to the load that has just ended. */
  onJoined(): void {
    this.#rules.legacyRules.check();
    this.onKnown(performance.now());
  }

  /** @param atMs the start of a dump at which the set was protected */
  onKnown(atMs: number): void {
    this.#sinceMs = Math.max(this.#sinceMs, atMs);
    this.#index = this.#kernel.index;
  }

  mayBeReloaded(): boolean {
    const kernel = this.#kernel;
    const { ruleDeletedAtMs, legacyRules } = this.#rules;
    legacyRules.check();
    if (kernel.index !== this.#index || this.#changedAtMs([kernel.index]) > this.#sinceMs)
      return true;
    const hasOtherChanges = [...ruleDeletedAtMs.values(), ...legacyRules.changedAtMs.values()].some(
      (atMs) => atMs > this.#sinceMs,
    );
    return hasOtherChanges && this.#changedAtMs(kernel.listIndexes()) > this.#sinceMs;
  }

  #changedAtMs(indexes: readonly number[]): number {
    const { ruleDeletedAtMs, legacyRules } = this.#rules;
    const times = indexes.flatMap((it) => [
      ruleDeletedAtMs.get(it),
      legacyRules.changedAtMs.get(it),
    ]);
    return Math.max(this.#usedSinceMs, ...times.map((it) => it ?? Number.NEGATIVE_INFINITY));
  }
}
