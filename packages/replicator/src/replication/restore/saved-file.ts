import type { Clock, Logger, MasterStore, SavedPage, Stamp } from '../../base/ports.ts';
import { Alarm, Turns } from '../../base/tasks.ts';
import type { KeyChange } from '../data-thread/messages/channel.ts';
import type { RevokedKeys } from '../ended/revoked-keys.ts';
import { keyPages, readPages, type SavedState } from './saved-pages.ts';

export interface SavedFileDependencies {
  readonly store: MasterStore;
  readonly clock: Clock;
  readonly logger: Logger;
  /** By group. */
  readonly revoked: ReadonlyMap<string, RevokedKeys>;
  /** The file may have connections that were deleted. */
  readonly onBroken: () => void;
}

/** The result of a dump. If it `isPartial`, the flows that it lacks may still be open. */
export interface Dump {
  readonly pages: readonly SavedPage[];
  readonly isPartial: boolean;
}

/** The least time between two syncs for deletes. */
const appendMs = 400;
/** A flush deletes a million flows in seconds. Their keys are packed while they arrive. */
const changesMax = 2_000;
/** A file without flows is rewritten when it has grown by so many pages. */
const appendedPagesMax = 1_000;
const repairMs = 5_000;

/** Keeps the file of a MASTER's own flows and revoked keys. Deletes are appended, and a dump replaces everything. */
export class SavedFile {
  /** When a connection was last deleted. */
  revokedAtMs = Number.NEGATIVE_INFINITY;
  readonly #dependencies: SavedFileDependencies;
  readonly #writes = new Turns();
  readonly #alarm: Alarm;
  readonly #changes = new Map<string, KeyChange[]>();
  readonly #unwritten: SavedPage[] = [];
  /** The pages that were packed since the running dump began; null without one. */
  #sinceDump: SavedPage[] | null = null;
  #content: 'nothing' | 'keys' | 'flows' = 'nothing';
  #appendedAtMs = Number.NEGATIVE_INFINITY;
  #appendedPages = 0;
  #droppedAtMs = Number.NEGATIVE_INFINITY;
  /** `foreign`: its flows are not those of the running kernel. `broken`: it may lack a delete. A replacement makes it `usable`. */
  #state: 'usable' | 'foreign' | 'broken' = 'usable';

  constructor(dependencies: SavedFileDependencies) {
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => void this.flush());
    for (const [group, keys] of dependencies.revoked) {
      this.#changes.set(group, []);
      keys.onChange = (change) => this.#onChange(group, change);
    }
  }

  /** Whether a boot may restore it. */
  get isUsable(): boolean {
    return this.#state === 'usable';
  }

  get isEmpty(): boolean {
    return this.#content === 'nothing';
  }

  /**
   * Reads the file, and gives each group its revoked keys.
   *
   * @param saved what the stamp has of it
   * @param kernel the running one
   * @returns null if a delete may be missing
   */
  async load(
    withFlows: boolean,
    saved: Stamp['saved'],
    kernel: string,
  ): Promise<SavedState | null> {
    const { store, revoked, logger } = this.#dependencies;
    this.#content = 'flows';
    this.#state = 'broken';
    try {
      const pages = await store.readPages();
      if (pages.length === 0 && saved?.isWhole) throw new Error('it is missing or empty');
      const state = readPages(pages, withFlows);
      for (const [key, [group, index]] of state.revoked) revoked.get(group)?.load(key, index);
      if (saved?.isWhole === false) return null;
      if (pages.length === 0) this.#content = 'nothing';
      this.#state = state.hasDump && saved?.kernel !== kernel ? 'foreign' : 'usable';
      return state;
    } catch (err) {
      logger.error({ err }, `Could not read ${store.pagesPath}: ${(err as Error).message}`);
      return null;
    }
  }

  /** The running kernel has got the flows of the file. */
  noteRestored(): void {
    if (this.#state === 'foreign') this.#state = 'usable';
  }

  /** Resolves when the deletes so far are durable, or the failure is logged. */
  flush(): Promise<void> {
    return this.#writes.take(() => this.#appendKeys());
  }

  /**
   * Stores a dump. It may show connections that are deleted while it runs, so those deletes follow it. If the disk refuses it, the last
   * dump stays usable.
   *
   * @returns its size on the disk
   */
  async save(dump: () => Promise<Dump>): Promise<number> {
    const { store } = this.#dependencies;
    const earlierKeys = this.#allKeys();
    const laterKeys: SavedPage[] = [];
    this.#pack();
    this.#sinceDump = laterKeys;
    try {
      const { pages, isPartial } = await dump();
      await this.#writes.take(async () => {
        await this.#appendKeys();
        const isStored = await this.#attempt(() =>
          isPartial && this.isUsable
            ? store.appendPages([...pages, ...laterKeys])
            : this.#replace([...earlierKeys, ...pages, ...laterKeys]),
        );
        if (isStored) this.#content = 'flows';
      });
      return [...earlierKeys, ...pages].reduce((sum, it) => sum + storedBytesOf(it), 0);
    } finally {
      this.#sinceDump = null;
    }
  }

  /** The table has the flows again. Only the revoked keys stay. */
  dropFlows(): void {
    const { revoked, store, clock } = this.#dependencies;
    const content = [...revoked.values()].some(({ size }) => size > 0) ? 'keys' : 'nothing';
    const hasFailed = !this.isUsable || store.pagesError !== null;
    const needsRepair = hasFailed && clock.nowMs() - this.#droppedAtMs >= repairMs;
    if (this.#content === content && this.#appendedPages < appendedPagesMax && !needsRepair) return;
    this.#content = content;
    this.#appendedPages = 0;
    this.#droppedAtMs = clock.nowMs();
    void this.#writes.take(async () => {
      this.#takeUnwritten();
      if (!(await this.#attempt(() => this.#replace(this.#allKeys())))) this.#break();
    });
  }

  stop(): void {
    this.#alarm.stop();
  }

  #onChange(group: string, change: KeyChange): void {
    const [, isRevoked] = change;
    if (isRevoked) this.revokedAtMs = this.#dependencies.clock.nowMs();
    if (this.#changes.get(group)!.push(change) >= changesMax) this.#pack();
    this.#alarm.set(Math.max(this.#appendedAtMs + appendMs, this.#dependencies.clock.nowMs()));
  }

  #pack(): void {
    const pages = [...this.#changes].flatMap(([group, it]) => keyPages(group, it.splice(0)));
    this.#unwritten.push(...pages);
    this.#sinceDump?.push(...pages);
  }

  #takeUnwritten(): SavedPage[] {
    this.#pack();
    return this.#unwritten.splice(0);
  }

  #allKeys(): SavedPage[] {
    return [...this.#dependencies.revoked].flatMap(([group, revoked]) =>
      keyPages(group, revoked.all()),
    );
  }

  async #appendKeys(): Promise<void> {
    const { store, clock } = this.#dependencies;
    const pages = this.#takeUnwritten();
    if (pages.length === 0 || this.#state === 'broken') return;
    this.#appendedAtMs = clock.nowMs();
    this.#appendedPages += pages.length;
    if (this.#content === 'nothing') this.#content = 'keys';
    if (!(await this.#attempt(() => store.appendPages(pages)))) this.#break();
  }

  async #replace(pages: readonly SavedPage[]): Promise<void> {
    await this.#dependencies.store.replacePages(pages);
    this.#state = 'usable';
  }

  #break(): void {
    this.#state = 'broken';
    this.#dependencies.onBroken();
  }

  /** @returns whether the write has succeeded */
  async #attempt(write: () => Promise<void>): Promise<boolean> {
    const { store, logger } = this.#dependencies;
    const isFirstFailure = store.pagesError === null;
    try {
      await write();
      return true;
    } catch (err) {
      if (isFirstFailure) logger.error({ err }, `Could not write ${store.pagesPath}`);
      return false;
    }
  }
}

function storedBytesOf({ bytes, isCopied }: SavedPage): number {
  return isCopied ? 2 * bytes.length : bytes.length;
}
