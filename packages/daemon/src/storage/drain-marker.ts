import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DrainStore, StoredMaintenance } from '@raftwall/replicator';
import { drainMarkerName } from '../config/state-names.ts';
import { replaceFile } from '../setup/replace-file.ts';

const untilUndrain = 'raftwalld starts drained until `raftwall undrain`.\n';

/** The file that keeps a drain for the next run. It has JSON for a drain with a deadline, and any other text for one without. */
export class DrainMarker implements DrainStore {
  readonly maintenance: StoredMaintenance | null;
  /** After its reboot, a firewall under maintenance is not ready until it is in sync. That is all that is left of its drain. */
  readonly startsDrained: boolean;
  readonly #file: string;
  readonly #boot: string;

  /** @param boot differs after each reboot */
  static async open(dataDir: string, boot: string): Promise<DrainMarker> {
    const file = join(dataDir, drainMarkerName);
    const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) =>
      error.code === 'ENOENT' ? null : untilUndrain,
    );
    return new DrainMarker(file, boot, text);
  }

  private constructor(file: string, boot: string, text: string | null) {
    this.#file = file;
    this.#boot = boot;
    this.maintenance = text === null ? null : maintenanceIn(text, boot);
    this.startsDrained =
      this.maintenance === null
        ? text !== null
        : this.maintenance.remainingMs > 0 && !this.maintenance.hasRebooted;
  }

  keep(forMs: number | null): Promise<void> {
    if (forMs === null) return replaceFile(this.#file, untilUndrain);
    const record = { until: new Date(Date.now() + forMs), durationMs: forMs, boot: this.#boot };
    return replaceFile(this.#file, `${JSON.stringify(record)}\n`);
  }

  clear(): Promise<void> {
    return rm(this.#file, { force: true });
  }
}

function maintenanceIn(text: string, presentBoot: string): StoredMaintenance | null {
  try {
    const { until, durationMs, boot } = JSON.parse(text.trim());
    // The clock may be years behind after a boot.
    const remainingMs = Math.max(0, Math.min(Date.parse(until) - Date.now(), durationMs));
    return Number.isNaN(remainingMs) ? null : { remainingMs, hasRebooted: boot !== presentBoot };
  } catch {
    return null;
  }
}
