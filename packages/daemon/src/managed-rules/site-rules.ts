import type { BootRules } from './boot/boot-rules.ts';
import type { Expected } from './drift-watch.ts';
import { blanked, type Outline, outlineOf } from './outline.ts';
import { joinOwned, type Owned, ownedBy } from './ownership.ts';
import type { RulesFiles } from './rules-files.ts';
import { statementsOf } from './statements.ts';

/** The site's own files on this firewall: the confirmed ruleset, and the nftables.conf that the setup has taken over. */
export class SiteRules {
  /** Of the confirmed ruleset. */
  id: string | null = null;
  /** Of the file that a boot loads; null if there is none. */
  outline: Outline | null = null;
  #inherited: Owned = {};
  readonly #boot: Pick<BootRules, 'read' | 'write'>;
  readonly #files: RulesFiles;

  constructor(boot: Pick<BootRules, 'read' | 'write'>, files: RulesFiles) {
    this.#boot = boot;
    this.#files = files;
  }

  get expected(): Expected | null {
    return this.id === null ? null : { id: this.id, tables: [...this.outline!.tables.keys()] };
  }

  get owned(): Owned {
    return joinOwned(this.#inherited, this.outline === null ? {} : ownedBy(this.outline));
  }

  /** A file that was damaged by hand counts as none, so the log's ruleset replaces it. */
  async read(): Promise<void> {
    const stored = await this.#boot.read();
    this.outline = stored && (await outlineWithoutIncludes(stored.text).catch(() => null));
    this.id = this.outline && stored!.id;
    this.#inherited = await this.#files.readInherited();
  }

  /** The tables that go when this file is loaded. `flush ruleset` removes no table of another program. */
  replacedBy({ tables, deleted, flushed }: Outline): string[] {
    const isFlushed = (table: string): boolean => flushed.includes(table.split(' ')[0]!);
    const ofEarlierFiles = [
      ...(this.expected?.tables ?? []),
      ...Object.keys(this.owned).filter(isFlushed),
    ];
    return [...new Set([...tables.keys(), ...deleted, ...ofEarlierFiles])];
  }

  async confirm(id: string, outline: Outline): Promise<void> {
    const replaced = this.replacedBy(outline);
    const left = Object.entries(this.owned).filter(([table]) => !replaced.includes(table));
    const inherited = Object.fromEntries(left);
    if (left.length + Object.keys(this.#inherited).length > 0)
      await this.#files.writeInherited(inherited);
    await this.#boot.write({ id, text: outline.body }, [...outline.tables.keys()]);
    [this.id, this.outline, this.#inherited] = [id, outline, inherited];
  }
}

/** The former nftables.conf may include files that raftwalld cannot read. Their tables count as those of other programs. */
async function outlineWithoutIncludes(text: string): Promise<Outline> {
  const statements = text.includes('include') ? [...statementsOf(text)] : [];
  const includes = statements.filter(({ words }) => words[0] === 'include');
  return await outlineOf(blanked(text, includes));
}
