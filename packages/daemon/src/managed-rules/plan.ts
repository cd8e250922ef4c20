// The check of a ruleset on one firewall. It changes nothing for packets.
import { messageOf } from '../runtime/failure-text.ts';
import { type Change, planSets, type SetPlan, transactionOf, withoutElements } from './change.ts';
import { checkFile } from './checked-file.ts';
import type { DeclaredSets, SetDeclarations } from './elements/declared-sets.ts';
import { isPermanent } from './elements/element.ts';
import { changedMeters } from './elements/meters.ts';
import { defaultTimeoutOf, hasRanges } from './elements/set-header.ts';
import { without } from './elements/subtraction.ts';
import type { KernelTables } from './kernel-tables.ts';
import { elementsOf, type ListedTable, presentTables, setsIn } from './listing.ts';
import type { Outline } from './outline.ts';
import { joinOwned, type OwnPart, replacedPartOf } from './ownership.ts';
import type { Ruleset } from './ruleset.ts';
import { lostSafeguards } from './safeguards.ts';
import type { Script } from './script.ts';
import type { SiteRules } from './site-rules.ts';
import { checkTransaction } from './transaction.ts';
import { behind, checkWayBack, type WayBack, wayBackOf } from './way-back.ts';

/** A ruleset that nft has checked on this firewall. */
export interface NftPlan {
  readonly id: string;
  readonly change: Change;
  /** What it replaces, as the kernel had it in that version of `KernelTables`. */
  readonly parts: readonly OwnPart[];
  readonly version: string;
  readonly kept: SetPlan['kept'];
  readonly wayBack: WayBack;
  /** With its includes, it equals the confirmed ruleset, and the kernel has that. */
  readonly isSame: boolean;
  readonly drift: readonly string[];
  /** Tables of the former nftables.conf that it removes, although it neither names nor flushes them. */
  readonly forgotten: readonly string[];
  /** Of the file that the firewall boots with. */
  readonly lostSafeguards: readonly string[];
  readonly warnings: readonly string[];
}

export interface PlanContext {
  readonly site: SiteRules;
  readonly declared: DeclaredSets;
  /** A change that is in the kernel. Its sets are not known after a restart. */
  readonly pending: { readonly wayBack: WayBack; readonly sets: SetDeclarations | null } | null;
  /** @returns null if the kernel is not meant to have confirmed rules */
  readonly driftOf: (listed: readonly ListedTable[]) => Promise<readonly string[] | null>;
  readonly kernel: Pick<KernelTables, 'version' | 'list'>;
  readonly signal: AbortSignal;
}

/** @throws {Error} If the ruleset would not load, or could not be undone. */
export async function planOf(
  { id, name }: Ruleset,
  script: Script,
  context: PlanContext,
): Promise<NftPlan> {
  const { site, declared, kernel, pending, signal } = context;
  const file = await checkFile(script, name, site.expected?.tables ?? [], signal);
  const { outline, placeOf } = file;
  const warnings = [...file.warnings];
  const oldSets = pending?.sets ?? (await setsOfSite(context, warnings));
  const newSets = await declared.of(outline, signal);
  const change = {
    outline,
    placeOf,
    oldSets,
    newSets,
    changedMeters: changedMeters(site.outline, outline),
  };

  const { version } = kernel;
  const listed = await kernel.list(site.replacedBy(outline), signal);
  const parts = replacedParts(listed, outline, context);
  const sets = await planSets(change, parts);
  const hasCarried = [...sets.loads.values()].some((it) => it.elements !== it.declared);
  if (hasCarried)
    await checkTransaction(
      await transactionOf(change, parts, { ...sets, kept: new Set() }),
      signal,
    );
  warnings.push(...sets.warnings, ...removedTables(parts, outline), ...stayingTables(parts));

  const drift = await context.driftOf(listed);
  const replacesOnlyConfirmed = listed.every((it) => site.outline?.tables.has(it.name));
  const exact = drift?.length === 0 && replacesOnlyConfirmed ? site.outline : null;
  const saved = await wayBackOf(id, change, parts, sets);
  let wayBack = saved;
  if (pending !== null) wayBack = behind(pending.wayBack, saved, parts);
  else if (exact !== null)
    wayBack = { ...saved, file: withoutElements(exact, Object.keys(saved.sets)) };
  else await checkWayBack(saved, parts, sets.kept, signal).catch(refuseWithoutWayBack);
  const lacking = drift === null ? [] : await lackingElements(oldSets, parts);
  const isSame = exact?.body === outline.body && lacking.length === 0;
  return {
    id,
    change,
    parts,
    version,
    kept: sets.kept,
    wayBack,
    isSame,
    drift: [...(drift ?? []), ...lacking],
    forgotten: site.forgottenBy(outline).filter((it) => listed.some(({ name }) => name === it)),
    lostSafeguards: lostSafeguards(site.outline?.body ?? '', outline.body),
    warnings,
  };
}

/** @throws {Error} If the file would remove another program's chains. */
export function replacedParts(
  listed: readonly ListedTable[],
  outline: Outline,
  { site, pending }: Pick<PlanContext, 'site' | 'pending'>,
): OwnPart[] {
  const owned = joinOwned(site.owned, pending?.wayBack.owned ?? {});
  return listed.map((it) => replacedPartOf(it, owned, outline));
}

/** If they cannot be found, all elements count as run-time elements, so that no ban is lost. */
async function setsOfSite(
  { site, declared, signal }: PlanContext,
  warnings: string[],
): Promise<SetDeclarations> {
  try {
    return site.outline === null ? new Map() : await declared.of(site.outline, signal);
  } catch (error) {
    warnings.push(
      `nft does not load the sets of the earlier rules, so all their elements stay: ${firstLineOf(error)}`,
    );
    return new Map();
  }
}

/** In the form of drift: the sets that lack permanent elements of the confirmed file. */
async function lackingElements(
  sets: SetDeclarations,
  parts: readonly OwnPart[],
): Promise<string[]> {
  const lines: string[] = [];
  for (const [name, set] of setsIn(parts)) {
    const declared =
      defaultTimeoutOf(set.header) === null ? sets.get(name)?.elements.filter(isPermanent) : [];
    if (!declared?.length) continue;
    const [first, ...others] = await without(declared, await elementsOf(set), {
      hasRanges: hasRanges(set.header),
    });
    const more = others.length > 0 ? ` and ${others.length} more` : '';
    if (first !== undefined) lines.push(`- ${name.replace(/\S+$/, 'set $&')}: ${first.key}${more}`);
  }
  return lines;
}

function refuseWithoutWayBack(error: unknown): never {
  throw new Error(
    `the present rules could not be loaded again after a mistake: ${firstLineOf(error)}. Delete that rule with nft`,
  );
}

function removedTables(parts: readonly OwnPart[], { tables, deleted }: Outline): string[] {
  const removed = parts
    .map(({ name }) => name)
    .filter((it) => !tables.has(it) && !deleted.includes(it));
  if (removed.length === 0) return [];
  return [
    `the file lacks these tables of the present rules, so it removes them: ${removed.join(', ')}`,
  ];
}

function stayingTables(parts: readonly OwnPart[]): string[] {
  const removed = parts.filter((it) => it.foreignChains.length === 0).map(({ name }) => name);
  const others = presentTables().filter((it) => !removed.includes(it));
  if (others.length === 0) return [];
  return [`these tables are not in the file, and stay in force: ${others.join(', ')}`];
}

function firstLineOf(error: unknown): string {
  return messageOf(error).split('\n')[0]!;
}
