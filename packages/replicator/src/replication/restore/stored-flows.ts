import type { ReplicatorOptions } from '../../base/options.ts';
import type { LocalDisk } from '../../base/ports.ts';
import type { RestoreStatus } from './outage.ts';
import { notRestored, refusalOf, restoreWithinSecondsDefault, type Source } from './outage.ts';
import type { SavedState } from './saved-pages.ts';

/** What the last boot has left on this disk, and whether it may be restored. */
export class StoredFlows {
  /** null if the file may lack a delete, and once its flows are written. */
  savedState: SavedState | null = null;
  readonly #options: ReplicatorOptions;
  readonly #disk: LocalDisk;

  constructor(options: ReplicatorOptions, disk: LocalDisk) {
    this.#options = options;
    this.#disk = disk;
  }

  /** The newest state of an earlier kernel. A release before 0.5.0 leaves an outdated time of the saved flows in the stamp. */
  get source(): Source {
    const { saved, synced } = this.#disk.stamp ?? {};
    const isNewer = saved !== undefined && saved.wallMs >= (synced?.wallMs ?? 0);
    return isNewer && saved.kernel !== this.#options.kernelIncarnation ? 'saved' : 'synced';
  }

  get lastWallMs(): number {
    return this.#disk.stamp?.[this.source]?.wallMs ?? 0;
  }

  get refusal(): RestoreStatus | null {
    // The stored table is no substitute: it has the connections that were deleted since.
    if (this.source === 'saved' && this.savedState === null)
      return notRestored('failed', 'the saved flows are damaged or incomplete');
    return this.refusalOf(this.source);
  }

  refusalOf(source: Source): RestoreStatus | null {
    const { restoreWithinSeconds = restoreWithinSecondsDefault } = this.#options;
    return refusalOf(this.#disk, restoreWithinSeconds, source);
  }
}
