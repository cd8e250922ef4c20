import type { KeyChange } from '../../path/channel.ts';
import type { Clock, Logger, MasterStore } from '../../ports.ts';
import type { RevokedKeys } from '../../table/ended/revoked-keys.ts';
import { Alarm, Turns } from '../../tasks.ts';
import { keyPages, readPages, type SavedState } from './saved-pages.ts';

export interface SavedFileDependencies {
  readonly store: MasterStore;
  readonly clock: Clock;
  readonly logger: Logger;
  /** By group. */
  readonly revoked: ReadonlyMap<string, RevokedKeys>;
  /** A write has failed, so the file may have connections that were deleted. */
  readonly onFailure: () => void;
}

/** The result of a dump. If it `isPartial`, the flows that it lacks may still be open. */
export interface Dump {
  readonly pages: readonly Uint8Array[];
  readonly isPartial: boolean;
}

/** The least time between two syncs for deletes. */
const appendMs = 400;
/** A flush deletes a million flows in seconds. Their keys are packed while they arrive. */
const changesMax = 2_000;
/** A file without flows is rewritten when it has grown by so many pages. */
const appendedPagesMax = 1_000;

/** Keeps the file of a MASTER's own flows and revoked keys. Deletes are appended, and a dump replaces everything. */
export class SavedFile {
  /** When a connection was last deleted. */
  revokedAtMs = Number.NEGATIVE_INFINITY;
  readonly #dependencies: SavedFileDependencies;
  readonly #writes = new Turns();
  readonly #alarm: Alarm;
  readonly #changes = new Map<string, KeyChange[]>();
  readonly #unwritten: Uint8Array[] = [];
  /** The pages that were packed since the running dump began; null without one. */
  #sinceDump: Uint8Array[] | null = null;
  #content: 'nothing' | 'keys' | 'flows' = 'nothing';
  #appendedAtMs = Number.NEGATIVE_INFINITY;
  #appendedPages = 0;
  /** The file is damaged, or lacks a write. Only a replacement repairs it. */
  #isBroken = false;

  constructor(dependencies: SavedFileDependencies) {
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => void this.flush());
    for (const [group, keys] of dependencies.revoked) {
      this.#changes.set(group, []);
      keys.onChange = (change) => this.#onChange(group, change);
    }
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Reads the file, and gives each group its revoked keys. @returns null if it is damaged */
  async load(withFlows: boolean): Promise<SavedState | null> {
    const { store, revoked, logger } = this.#dependencies;
    try {
      const pages = await store.readPages();
      const state = readPages(pages, withFlows);
      for (const [key, group] of state.revoked) revoked.get(group)?.load(key);
      if (pages.length > 0) this.#content = 'flows';
      return state;
    } catch (err) {
      logger.error({ err }, `Could not read ${store.pagesPath}: ${(err as Error).message}`);
      this.#content = 'flows';
      this.#isBroken = true;
      return null;
    }
  }

  /** Resolves when the deletes so far are durable, or the failure is logged. */
  flush(): Promise<void> {
    return this.#write(async () => {
      const pages = this.#takeUnwritten();
      if (pages.length === 0 || this.#isBroken) return;
      this.#appendedAtMs = this.#dependencies.clock.nowMs();
      this.#appendedPages += pages.length;
      if (this.#content === 'nothing') this.#content = 'keys';
      await this.#dependencies.store.appendPages(pages);
    });
  }

  /** Stores a dump. It may show connections that are deleted while it runs, so those deletes follow it. @returns the bytes written */
  async save(dump: () => Promise<Dump>): Promise<number> {
    const earlierKeys = this.#allKeys();
    const laterKeys: Uint8Array[] = [];
    this.#pack();
    this.#sinceDump = laterKeys;
    try {
      const { pages, isPartial } = await dump();
      await this.#write(async () => {
        const unwritten = this.#takeUnwritten();
        this.#content = 'flows';
        if (isPartial && !this.#isBroken)
          await this.#dependencies.store.appendPages([...unwritten, ...pages, ...laterKeys]);
        else await this.#replace([...earlierKeys, ...pages, ...laterKeys]);
      });
      return [...earlierKeys, ...pages].reduce((sum, { length }) => sum + length, 0);
    } finally {
      this.#sinceDump = null;
    }
  }

  /** The table has the flows again. Only the revoked keys stay. */
  dropFlows(): void {
    const hasKeys = [...this.#dependencies.revoked.values()].some(({ size }) => size > 0);
    const content = hasKeys ? 'keys' : 'nothing';
    if (this.#content === content && this.#appendedPages < appendedPagesMax) return;
    this.#content = content;
    this.#appendedPages = 0;
    void this.#write(() => {
      this.#takeUnwritten();
      return this.#replace(this.#allKeys());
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

  #takeUnwritten(): Uint8Array[] {
    this.#pack();
    return this.#unwritten.splice(0);
  }

  #allKeys(): Uint8Array[] {
    return [...this.#dependencies.revoked].flatMap(([group, revoked]) =>
      keyPages(
        group,
        Array.from(revoked.keys(), (key) => [key, true]),
      ),
    );
  }

  async #replace(pages: readonly Uint8Array[]): Promise<void> {
    await this.#dependencies.store.replacePages(pages);
    this.#isBroken = false;
  }

  #write(work: () => Promise<void>): Promise<void> {
    const { store, logger, onFailure } = this.#dependencies;
    return this.#writes.take(() =>
      work().catch((err) => {
        if (!this.#isBroken) logger.error({ err }, `Could not write ${store.pagesPath}`);
        this.#isBroken = true;
        onFailure();
      }),
    );
  }
}
