import { NftablesChanges } from '@raftwall/netlink';
import { listLinks } from '@raftwall/netlink/internal';
import type { RulesetWatch } from '../rules/ruleset-watch.ts';
import {
  type ListedTable,
  listPresent,
  parseRuleset,
  presentTables,
  withElements,
} from './listing.ts';

/** null until the node has joined its host. */
export type WatchSource = () => Pick<
  RulesetWatch,
  'texts' | 'error' | 'refresh' | 'isChanging'
> | null;

/** Lists the site's tables as rarely as it can. For many rules, a listing takes as long as a load. */
export class KernelTables {
  readonly #watch: WatchSource;
  /** It is opened at the first use. */
  #events: NftablesChanges | null = null;
  #changes = 0;
  #afterLoad: { readonly version: string; readonly tables: readonly ListedTable[] } | null = null;

  constructor(watch: WatchSource) {
    this.#watch = watch;
  }

  /** A listing is true while this stays the same, apart from its elements. nft lists the index of an interface by its name. */
  get version(): string {
    if (this.#events?.take().hasRules ?? true) this.#changes += 1;
    this.#events ??= new NftablesChanges();
    const links = listLinks().map(({ index, name }) => `${index} ${name}`);
    return [this.#changes, ...links].join();
  }

  /** The terse listing of the whole ruleset that the health checks have; null while it is behind the kernel. */
  get watched(): string | null {
    const watch = this.#watch();
    return watch?.error === null && !watch.isChanging() ? (watch.texts?.nft ?? null) : null;
  }

  /** A terse listing of tables that were just loaded. The health checks need one too. @throws {Error} If nft fails. */
  async listLoaded(names: readonly string[]): Promise<readonly ListedTable[]> {
    const [watch, { version }] = [this.#watch(), this];
    await watch?.refresh();
    const text = watch?.error === null ? watch.texts?.nft : undefined;
    const tables =
      text === undefined
        ? await listPresent(names, { isTerse: true })
        : parseRuleset(text).filter(({ name }) => names.includes(name));
    this.#afterLoad = { version, tables };
    return tables;
  }

  /** With their elements. It leaves out those that do not exist. @throws {Error} If nft fails. */
  async list(names: readonly string[], signal: AbortSignal): Promise<readonly ListedTable[]> {
    const known = this.#afterLoad?.version === this.version ? this.#afterLoad.tables : [];
    const present = presentTables().filter((it) => names.includes(it));
    const tables = known.filter(({ name }) => present.includes(name));
    if (tables.length < present.length) return await listPresent(names, { signal });
    return await withElements(tables, { signal });
  }

  close(): void {
    this.#events?.close();
    this.#events = null;
  }
}
