import type { BootRules } from './boot/boot-rules.ts';
import { commitChange } from './change.ts';
import { type Baseline, baselineOf, differ } from './drift.ts';
import { DriftWatch } from './drift-watch.ts';
import { DeclaredSets } from './elements/declared-sets.ts';
import type { SetSource } from './elements/set-loads.ts';
import { KernelTables, type WatchSource } from './kernel-tables.ts';
import { type ListedTable, listPresent, parseRuleset } from './listing.ts';
import type { Outline } from './outline.ts';
import type { OwnPart } from './ownership.ts';
import { type NftPlan, type PlanContext, planOf, replacedParts } from './plan.ts';
import type { RulesFiles } from './rules-files.ts';
import type { RulesHost } from './rules-keeper.ts';
import type { Ruleset } from './ruleset.ts';
import type { Script } from './script.ts';
import { SiteRules } from './site-rules.ts';
import { fromFormer, goBack } from './way-back.ts';

export interface NftHostDependencies {
  readonly files: RulesFiles;
  readonly sets: SetSource;
  readonly boot: Pick<BootRules, 'read' | 'write' | 'noteLoaded' | 'isBlocked'>;
  readonly scriptOf: (ruleset: Ruleset) => Promise<Script>;
  readonly watch: WatchSource;
  readonly onLoad: () => void;
}

/** For all runs of nft in one check. */
const checkMsMax = 60_000;

/** Loads rulesets with nft. Only the tables of the site's own files are part of a transaction. */
export class NftHost implements RulesHost<NftPlan> {
  readonly #dependencies: NftHostDependencies;
  readonly #site: SiteRules;
  readonly #drift: DriftWatch;
  readonly #kernel: KernelTables;
  readonly #declared = new DeclaredSets();
  /** It exists from before the load of a change until that is confirmed or undone. */
  #pending: PlanContext['pending'] = null;
  /** Of the last load. */
  #baseline: Promise<Baseline | null> = Promise.resolve(null);
  /** That listing takes as long as a load, so a confirmation does not wait for it. */
  #baselineSaved: Promise<void> = Promise.resolve();
  #comparedListing: string | null = null;
  /** A load ends the checks that run beside it. They would delay it, and their result would be wrong. */
  #checks = new AbortController();

  constructor(dependencies: NftHostDependencies) {
    this.#dependencies = dependencies;
    this.#site = new SiteRules(dependencies.boot);
    this.#kernel = new KernelTables(dependencies.watch);
    this.#drift = new DriftWatch(dependencies.files);
  }

  /** How the kernel differs from the confirmed rules, as of the last `checkDrift`. */
  get drift(): readonly string[] {
    return this.#isComparable ? this.#drift.lines : [];
  }

  async open(): Promise<{ confirmed: string | null; wayBack: string | null }> {
    const { files } = this.#dependencies;
    await this.#site.read();
    await this.#drift.open();
    const former = await files.readFormerWayBack();
    const confirmed = this.#site.id === null ? null : this.#site.outline;
    const wayBack = former ? await fromFormer(former, confirmed) : await files.readWayBack();
    this.#pending = wayBack && { wayBack, sets: null };
    return { confirmed: this.#site.id, wayBack: wayBack?.id ?? null };
  }

  async prepare(ruleset: Ruleset): Promise<NftPlan> {
    const [changed, late] = [this.#checks.signal, AbortSignal.timeout(checkMsMax)];
    const signal = AbortSignal.any([changed, late]);
    try {
      await this.#baselineSaved;
      // The setup may have taken over a file since the start.
      if (this.#site.id === null) await this.#site.read();
      const plan = await planOf(ruleset, await this.#dependencies.scriptOf(ruleset), {
        site: this.#site,
        declared: this.#declared,
        pending: this.#pending,
        driftOf: (listed) => this.#driftOf(listed),
        kernel: this.#kernel,
        signal,
      });
      signal.throwIfAborted();
      return plan;
    } catch (error) {
      if (changed.aborted) throw new Error('the rules have changed during the check. Try again');
      if (late.aborted)
        throw new Error(`nft has not checked the rules within ${checkMsMax / 1_000} s`);
      throw error;
    }
  }

  async saveWayBack({ wayBack }: NftPlan): Promise<void> {
    await this.#dependencies.files.writeWayBack(wayBack);
    this.#pending = { wayBack, sets: this.#pending?.sets ?? null };
  }

  async load({ id, change, parts, version, kept, wayBack }: NftPlan): Promise<void> {
    const { outline } = change;
    await this.#changeKernel(async () => {
      const isListed = this.#kernel.version === version;
      const present = isListed ? parts : await this.#listParts(outline);
      // The way back lacks such a change, and nobody has seen it in the check.
      if (!isListed && differ(parts, present))
        throw new Error('its tables were changed with nft after the check. Try again');
      await commitChange(change, present, kept, this.#dependencies.sets);
    });
    this.#pending = { wayBack, sets: change.newSets };
    this.#baseline = this.#kernel
      .listLoaded([...outline.tables.keys()])
      .then((it) => baselineOf(id, it, false))
      .catch(() => null);
  }

  async saveConfirmed({ id, change }: NftPlan): Promise<void> {
    await this.#dependencies.boot.noteLoaded();
    await this.#site.confirm(id, change.outline);
    await this.#drift.set(null);
    this.#baselineSaved = this.#baseline.then((it) => this.#drift.set(it));
  }

  goBack(): Promise<void> {
    return this.#changeKernel(() => goBack(this.#pending!.wayBack, this.#dependencies.sets));
  }

  async removeWayBack(): Promise<void> {
    await this.#dependencies.files.removeWayBack();
    this.#pending = null;
  }

  /** The boot has loaded the confirmed rules. @throws {Error} If nft fails. */
  async noteBoot(): Promise<void> {
    const { expected } = this.#site;
    if (expected !== null) await this.#drift.noteBoot(expected);
  }

  /** It does nothing unless the kernel's rules have changed. @throws {Error} If nft fails. */
  async checkDrift(): Promise<void> {
    await this.#baselineSaved;
    const [{ expected }, { signal }] = [this.#site, this.#checks];
    const isCurrent = (): boolean => !signal.aborted && this.#isComparable;
    if (expected === null || !isCurrent()) return;
    const listing = this.#kernel.watched;
    if (listing === null || listing === this.#comparedListing) return;
    this.#comparedListing = listing;
    await this.#drift.check(expected, parseRuleset(listing), isCurrent);
  }

  async close(): Promise<void> {
    await this.#baselineSaved;
    this.#kernel.close();
  }

  get #isComparable(): boolean {
    return this.#pending === null && !this.#dependencies.boot.isBlocked;
  }

  async #changeKernel(work: () => Promise<void>): Promise<void> {
    const renew = (): void => {
      this.#checks.abort();
      this.#checks = new AbortController();
      this.#comparedListing = null;
      this.#dependencies.onLoad();
    };
    renew();
    await work().finally(renew);
  }

  async #listParts(outline: Outline): Promise<OwnPart[]> {
    const listed = await listPresent(this.#site.replacedBy(outline), { isTerse: true });
    return replacedParts(listed, outline, { site: this.#site, pending: this.#pending });
  }

  async #driftOf(listed: readonly ListedTable[]): Promise<readonly string[] | null> {
    const { expected } = this.#site;
    return expected === null || !this.#isComparable ? null : await this.#drift.of(expected, listed);
  }
}
