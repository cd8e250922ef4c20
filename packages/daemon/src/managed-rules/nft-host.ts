import { listTables } from '@raftwall/netlink/internal';
import { isOwnTable } from '../config/table-names.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { BootRules } from './boot/boot-rules.ts';
import { scriptOf } from './local-includes.ts';
import { type Outline, outlineOf } from './outline.ts';
import type { ConfirmedRules, RulesFiles, WayBack } from './rules-files.ts';
import type { RulesHost } from './rules-keeper.ts';
import type { Ruleset } from './ruleset.ts';
import type { RunTimeElements } from './run-time-elements.ts';
import { restoreIptables, type SavedTable, saveTable } from './saved-tables.ts';
import { lineAt } from './script.ts';
import { PlacedError } from './statements.ts';
import { checkTransaction, commitTransaction, type Transaction } from './transaction.ts';

/** A ruleset that nft has checked on this firewall. */
export interface NftPlan extends ConfirmedRules {
  readonly outline: Outline;
  readonly transaction: Transaction;
  readonly wayBack: WayBack;
  /** With its includes, it equals the confirmed ruleset. */
  readonly isSame: boolean;
  readonly warnings: readonly string[];
}

export interface NftHostDependencies {
  readonly files: RulesFiles;
  readonly elements: RunTimeElements;
  readonly includeDirectory: string;
  readonly node: string;
  readonly boot: BootRules;
  readonly onLoad: () => void;
}

type Confirmed = ConfirmedRules & { readonly outline: Outline };

const noOutline: Outline = { tables: [], flushed: [], body: '', foreignChange: null };

/** Loads rulesets with nft. raftwall's own tables are never part of a transaction. */
export class NftHost implements RulesHost<NftPlan> {
  readonly #dependencies: NftHostDependencies;
  #confirmed: Confirmed | null = null;
  #wayBack: WayBack | null = null;
  /** The text of this run's last load. */
  #loaded: string | null = null;

  constructor(dependencies: NftHostDependencies) {
    this.#dependencies = dependencies;
  }

  async open(): Promise<{ confirmed: string | null; wayBack: string | null }> {
    const { files, boot } = this.#dependencies;
    const found = await boot.read();
    const stored = found?.id ? { id: found.id, text: found.text } : null;
    // A file that was damaged by hand counts as none, so the log's ruleset replaces it.
    const outline = stored && (await outlineOf(stored.text).catch(() => null));
    this.#confirmed = outline && { ...stored, outline };
    this.#wayBack = await files.readWayBack();
    return { confirmed: this.#confirmed?.id ?? null, wayBack: this.#wayBack?.id ?? null };
  }

  async prepare(ruleset: Ruleset): Promise<NftPlan> {
    const { id, name } = ruleset;
    const { includeDirectory, node } = this.#dependencies;
    const script = await scriptOf(ruleset, includeDirectory, node);
    const { text } = script;
    const placeOf = (line: number): string => script.placeOf(line);
    const fail = (error: unknown): never => {
      if (!(error instanceof PlacedError)) throw error;
      throw new Error(`${placeOf(lineAt(text, error.offset))}: ${error.message}`);
    };
    const outline = await outlineOf(text).catch(fail);
    const removed = this.#removedBy(outline);
    const transaction = { removed, body: outline.body, placeOf };
    await checkTransaction(transaction);
    if (outline.foreignChange !== null) fail(outline.foreignChange);
    if (outline.tables.length + outline.flushed.length === 0)
      throw new Error(`${name} has no table. To remove all rules, write: flush ruleset`);
    const wayBack = { id, tables: outline.tables, saved: await this.#save(removed, text) };
    await this.#checkWayBack(wayBack);
    const isSame = outline.body === this.#confirmed?.outline.body;
    const warnings = this.#warningsFor(removed);
    return { id, text, outline, transaction, wayBack, isSame, warnings };
  }

  async saveWayBack({ wayBack }: NftPlan): Promise<void> {
    await this.#dependencies.files.writeWayBack(wayBack);
    this.#wayBack = wayBack;
  }

  async load({ transaction, outline }: NftPlan): Promise<readonly string[]> {
    const emptied = await this.#commit(transaction, outline.tables);
    return emptied.map(
      (set) =>
        `some run-time elements of ${set} conflict with the new rules, and were not loaded with them`,
    );
  }

  async saveConfirmed({ id, text, outline }: NftPlan): Promise<void> {
    const { boot } = this.#dependencies;
    await boot.noteLoaded();
    await boot.write({ id, text: outline.body }, outline.tables);
    this.#confirmed = { id, text, outline };
  }

  /** For a moment, packets must pass both the tables of iptables and the rules that go. */
  async goBack(): Promise<void> {
    const wayBack = this.#wayBack!;
    for (const it of wayBack.saved) if (it.tool !== 'nft') await restoreIptables(it);
    const transaction = this.#undoing(wayBack);
    await this.#commit(transaction, transaction.removed);
  }

  async removeWayBack(): Promise<void> {
    await this.#dependencies.files.removeWayBack();
  }

  get #confirmedOutline(): Outline {
    return this.#confirmed?.outline ?? noOutline;
  }

  #removedBy({ tables, flushed }: Outline): string[] {
    const flushedTables = presentTables().filter((it) => flushed.includes(it.split(' ')[0]!));
    return [...new Set([...tables, ...this.#confirmedOutline.tables, ...flushedTables])];
  }

  async #save(removed: readonly string[], ruleset: string): Promise<SavedTable[]> {
    const { elements } = this.#dependencies;
    const isForeign = (table: string): boolean => !this.#confirmedOutline.tables.includes(table);
    const saved: SavedTable[] = [];
    for (const table of presentTables().filter((it) => removed.includes(it) && isForeign(it))) {
      const { tool, text } = await saveTable(table);
      saved.push({ table, tool, text: await elements.removeFrom(text, table, ruleset) });
    }
    return saved;
  }

  async #checkWayBack(wayBack: WayBack): Promise<void> {
    const { saved } = wayBack;
    try {
      for (const it of saved) if (it.tool !== 'nft') await restoreIptables(it, '--test');
      if (saved.some(({ tool }) => tool === 'nft')) await checkTransaction(this.#undoing(wayBack));
    } catch (error) {
      const cause = messageOf(error).split('\n')[0];
      throw new Error(`the present rules could not be loaded again after a mistake: ${cause}`);
    }
  }

  /** It flushes nothing: tables that other programs have made since the confirmation stay. */
  #undoing(wayBack: WayBack | null): Transaction {
    const { tables = [], saved = [] } = wayBack ?? {};
    const confirmed = this.#confirmedOutline;
    const listed = saved.filter(({ tool }) => tool === 'nft');
    const isOfIptables = (table: string): boolean =>
      saved.some((it) => it.table === table && it.tool !== 'nft');
    const removed = new Set([...tables, ...confirmed.tables, ...listed.map(({ table }) => table)]);
    return {
      removed: [...removed].filter((it) => !isOfIptables(it)),
      body: [confirmed.body, ...listed.map(({ text }) => text)].join('\n'),
      placeOf: (line) => `line ${line} of the earlier rules`,
    };
  }

  async #commit(transaction: Transaction, tables: readonly string[]): Promise<readonly string[]> {
    const { elements, onLoad } = this.#dependencies;
    const present = this.#loaded ?? this.#confirmedOutline.body;
    const carried = await elements.collect(present, transaction.body, tables);
    onLoad();
    const emptied = await commitTransaction(transaction, carried).finally(onLoad);
    this.#loaded = transaction.body;
    return emptied;
  }

  #warningsFor(removed: readonly string[]): string[] {
    const warnings: string[] = [];
    const others = presentTables().filter((it) => !removed.includes(it));
    if (this.#confirmed === null && others.length > 0)
      warnings.push(
        `these tables are not in the file, so they stay in force, and raftwall does not load them at a boot: ${others.join(', ')}`,
      );
    return warnings;
  }
}

/** Those that `flush ruleset` would remove, apart from raftwall's own. */
function presentTables(): string[] {
  return listTables()
    .filter(({ name, hasOwner }) => !hasOwner && !isOwnTable(name))
    .map(({ family, name }) => `${family} ${name}`);
}
