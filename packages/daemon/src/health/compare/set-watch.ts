import { NftablesChanges, SetProbe } from '@raftwall/netlink';
import { inSlices, ListingBudget, PollPace } from '../../runtime/pacing.ts';
import { toolOutput } from '../../runtime/tool-output.ts';
import { type Listing, listingOf } from './listing.ts';
import type { Normalizer } from './normalizer.ts';
import { elementsOf, memberSets, type UsedSet } from './set-lines.ts';

export const SETS_MAX = 256;
/** The time to dump a set of nftables grows with the square of its size. */
const smallElementsMax = 2_000;
/** A large set is listed again after so many times the duration of its listing. */
const relistFactor = 5_000;

interface WatchedSet {
  used: UsedSet;
  /** null while its elements are not known. */
  listing: Listing | null;
  error: string | null;
  /** The ipsets that it consists of. */
  members: readonly string[];
  checksum: number;
  /** When the next listing is needed. */
  dueMs: number;
  readonly pace: PollPace;
  /** Its own, so that a large or busy set does not delay the others. */
  readonly budget: ListingBudget;
}

/** Lists the elements of the sets that rules depend on, after a change. */
export class SetWatch {
  sets: readonly WatchedSet[] = [];
  readonly #changes = new NftablesChanges();
  readonly #probe = new SetProbe();
  readonly #stopped = new AbortController();
  readonly #onChange: () => void;
  #used: readonly UsedSet[] = [];
  #normalizer: Normalizer | null = null;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Adds the ipsets that these sets consist of. */
  withMembers(names: readonly string[]): string[] {
    const members = this.sets.flatMap((it) => (names.includes(it.used.name) ? it.members : []));
    return [...new Set([...names, ...members])];
  }

  /** Whether one of these sets is beyond the limit. */
  lacksAny(names: readonly string[]): boolean {
    if (this.sets.length < SETS_MAX) return false;
    const watched = new Set(this.sets.map(({ used }) => used.name));
    return names.some((it) => !watched.has(it) && !this.#normalizer!.ignoresSet(it));
  }

  /** @param sets the most important first */
  watch(sets: readonly UsedSet[], normalizer: Normalizer): void {
    const kept = normalizer === this.#normalizer ? this.sets : [];
    this.#normalizer = normalizer;
    this.#used = sets;
    const all = new Map<string, UsedSet>();
    for (const set of sets) {
      const members = kept.find((it) => it.used.name === set.name)?.members ?? [];
      for (const name of [set.name, ...members].filter((it) => !normalizer.ignoresSet(it))) {
        const isBlocklist = set.isBlocklist && all.get(name)?.isBlocklist !== false;
        all.set(name, { ...set, name, isBlocklist });
      }
    }
    this.sets = [...all.values()].slice(0, SETS_MAX).map((used) => {
      const known = kept.find((it) => it.used.name === used.name);
      return known
        ? Object.assign(known, { used })
        : {
            used,
            listing: null,
            error: null,
            members: [],
            checksum: 0,
            dueMs: 0,
            pace: new PollPace(),
            budget: new ListingBudget(),
          };
    });
  }

  /** One call at a time. @param isUrgent an operator waits, so the pacing does not apply */
  async check(isUrgent: boolean): Promise<void> {
    const { signal } = this.#stopped;
    if (signal.aborted) return;
    const { sets: changed } = this.#changes.take();
    const queue = new Set(this.sets);
    for (const set of queue) {
      const [kind, , table, name] = set.used.name.split(' ');
      if (kind !== 'ipset' && (changed?.has(`${table} ${name}`) ?? true)) set.dueMs = 0;
      if (isUrgent && Number.isFinite(set.dueMs)) set.dueMs = 0;
      const isDue = (): boolean =>
        performance.now() >= set.dueMs && (isUrgent || set.budget.isAvailable);
      if (set.used.isVolatile && (isUrgent || set.pace.isDue || isDue())) await this.#poll(set);
      if (isDue()) await this.#list(set);
      if (signal.aborted) return;
      if (set.members.length > 0) for (const it of this.sets) queue.add(it);
    }
  }

  /** @param checked resolves when no `check` runs */
  async stop(checked: () => Promise<void>): Promise<void> {
    this.#stopped.abort();
    await checked();
    this.#changes.close();
    this.#probe.close();
  }

  async #poll(set: WatchedSet): Promise<void> {
    const [kind, first, table = '', name = ''] = set.used.name.split(' ');
    const isLarge = (set.listing?.lines ?? 0) > smallElementsMax;
    if (set.listing === null || (isLarge && kind !== 'ipset')) return;
    const startMs = performance.now();
    const checksum = await inSlices(
      kind === 'ipset'
        ? this.#probe.ipset(first ?? null, isLarge)
        : this.#probe.nftables(first!, table, name),
    );
    set.pace.ran(startMs, this.sets.filter(({ used }) => used.isVolatile).length);
    if (checksum !== set.checksum) set.dueMs = 0;
    set.checksum = checksum;
  }

  async #list(set: WatchedSet): Promise<void> {
    const { name, isVolatile } = set.used;
    const [words, startMs, normalizer] = [name.split(' '), performance.now(), this.#normalizer!];
    const { text, error } = await (words[0] === 'ipset'
      ? toolOutput('ipset', ['-sorted', 'save', ...words.slice(1)], this.#stopped.signal)
      : toolOutput('nft', ['--stateless', 'list', ...words], this.#stopped.signal));
    const elements = normalizer.elements(elementsOf(name, text), text);
    const listing = await inSlices(listingOf(elements, (it) => normalizer.line(it)));
    // The first listing has no checksum from before it.
    if (set.listing === null) set.checksum = listing.lines === 0 ? 0 : -1;
    set.listing = error === null ? listing : null;
    set.error = error;
    const repeats = error !== null || (isVolatile && listing.lines > smallElementsMax);
    set.dueMs = repeats
      ? startMs + (performance.now() - startMs) * relistFactor
      : Number.POSITIVE_INFINITY;
    set.budget.ran(startMs, this.sets.length);
    const members = memberSets(name, text);
    if (members.join() !== set.members.join()) {
      set.members = members;
      this.watch(this.#used, this.#normalizer!);
    }
    this.#onChange();
  }
}
