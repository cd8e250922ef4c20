import { type Baseline, baselineOf, driftOf, nftVersion } from './drift.ts';
import { type ListedTable, listPresent } from './listing.ts';
import type { RulesFiles } from './rules-files.ts';

/** The ruleset that the kernel should have. */
export interface Expected {
  readonly id: string;
  readonly tables: readonly string[];
}

const unknownText =
  '? these rules were loaded before an upgrade, so changes by hand from that time cannot be found';

/** Compares the kernel with the confirmed rules. It never reverts a difference, which may be an emergency rule. */
export class DriftWatch {
  /** As of the last `check`. */
  lines: readonly string[] = [];
  readonly #files: RulesFiles;
  #baseline: Baseline | null = null;

  constructor(files: RulesFiles) {
    this.#files = files;
  }

  async open(): Promise<void> {
    this.#baseline = await this.#files.readBaseline();
  }

  /** A full disk only loses the baseline at the next start. */
  async set(baseline: Baseline | null): Promise<void> {
    [this.#baseline, this.lines] = [baseline, []];
    if (baseline !== null) await this.#files.writeBaseline(baseline).catch(() => undefined);
  }

  /** The boot has loaded the rules. A baseline of an earlier boot is better, because it also shows what was added since. */
  async noteBoot({ id, tables }: Expected): Promise<void> {
    const known = this.#baseline;
    const isUsable = known?.id === id && !known.isLate && known.nft === (await nftVersion());
    if (isUsable) return;
    await this.set(await baselineOf(id, await listPresent(tables, { isTerse: true }), false));
  }

  /** @param isCurrent whether no load has begun since the call @throws {Error} If nft fails. */
  async check(
    expected: Expected,
    listed: readonly ListedTable[],
    isCurrent: () => boolean,
  ): Promise<void> {
    const own = listed.filter(({ name }) => expected.tables.includes(name));
    const lines = await this.#compare(expected, own);
    if (!isCurrent()) return;
    if (lines !== null) this.lines = lines;
    else {
      const baseline = await baselineOf(expected.id, own, true);
      if (isCurrent()) await this.set(baseline);
    }
  }

  /** For a change. It is empty only if the kernel surely has the confirmed rules. */
  async of(expected: Expected, listed: readonly ListedTable[]): Promise<readonly string[]> {
    const own = listed.filter(({ name }) => expected.tables.includes(name));
    const lines = await this.#compare(expected, own);
    return lines === null || this.#baseline?.isLate ? [...(lines ?? []), unknownText] : lines;
  }

  /** @returns null if there is no baseline to compare with */
  async #compare({ id }: Expected, tables: readonly ListedTable[]): Promise<string[] | null> {
    const baseline = this.#baseline;
    if (baseline?.id !== id) return null;
    const lines = driftOf(baseline, tables);
    return lines.length > 0 && baseline.nft !== (await nftVersion()) ? null : lines;
  }
}
