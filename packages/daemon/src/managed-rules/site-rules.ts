import type { BootRules } from './boot/boot-rules.ts';
import type { Expected } from './drift-watch.ts';
import { blanked, type Outline, outlineOf } from './outline.ts';
import { type Owned, ownedBy } from './ownership.ts';
import { statementsOf } from './statements.ts';

/** The file that this firewall boots with: the confirmed ruleset, or before that the nftables.conf that the setup has taken over. */
export class SiteRules {
  /** Of the confirmed ruleset. */
  id: string | null = null;
  /** Of the file that a boot loads; null if there is none. */
  outline: Outline | null = null;
  readonly #boot: Pick<BootRules, 'read' | 'write'>;

  constructor(boot: Pick<BootRules, 'read' | 'write'>) {
    this.#boot = boot;
  }

  get expected(): Expected | null {
    return this.id === null ? null : { id: this.id, tables: [...this.outline!.tables.keys()] };
  }

  get owned(): Owned {
    return this.outline === null ? {} : ownedBy(this.outline);
  }

  /** A file that was damaged by hand counts as none, so the log's ruleset replaces it. */
  async read(): Promise<void> {
    const stored = await this.#boot.read();
    this.outline = stored && (await outlineWithoutIncludes(stored.text).catch(() => null));
    this.id = this.outline && stored!.id;
  }

  /** The tables that go when this file is loaded. `flush ruleset` removes no table of another program. */
  replacedBy({ tables, deleted }: Outline): string[] {
    return [...new Set([...tables.keys(), ...deleted, ...Object.keys(this.owned)])];
  }

  /** The tables of the former nftables.conf that this file neither names nor flushes. Its author may not know of them. */
  forgottenBy({ tables, deleted, flushed }: Outline): string[] {
    const isNamed = (table: string): boolean =>
      tables.has(table) || deleted.includes(table) || flushed.includes(table.split(' ')[0]!);
    return this.id === null ? Object.keys(this.owned).filter((it) => !isNamed(it)) : [];
  }

  async confirm(id: string, outline: Outline): Promise<void> {
    await this.#boot.write({ id, text: outline.body }, [...outline.tables.keys()]);
    [this.id, this.outline] = [id, outline];
  }
}

/** The former nftables.conf may include files that raftwalld cannot read. Their tables count as those of other programs. */
async function outlineWithoutIncludes(text: string): Promise<Outline> {
  const statements = text.includes('include') ? [...statementsOf(text)] : [];
  const includes = statements.filter(({ words }) => words[0] === 'include');
  return await outlineOf(blanked(text, includes));
}
