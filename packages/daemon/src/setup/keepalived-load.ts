// keepalived does not report which configuration it runs. But it opens new VRRP sockets at each start and reload, so raftwalld
// records the configuration whenever they change. A file carries the record over a restart of raftwalld, and to `raftwall up`.
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { KeepalivedProcess } from '@raftwall/keepalived';
import {
  type ConfDigests,
  digestsOf,
  KeepalivedConfError,
  readKeepalivedSource,
} from '@raftwall/keepalived/conf';

/** How keepalived.conf differs from the configuration that keepalived runs. */
export interface UnloadedEdit {
  readonly changesVips: boolean;
  /** The firewalls can load it one by one, and no VIP moves. */
  readonly isHarmless: boolean;
}

interface LoadRecord extends ConfDigests {
  readonly loadId: string;
}

/** The configuration that keepalived has loaded last. */
export class KeepalivedLoad {
  readonly #file: string;
  #record: LoadRecord | null;

  /** @param fifo The record is in its directory. */
  constructor(fifo: string) {
    this.#file = join(dirname(fifo), 'loaded.json');
    this.#record = readRecord(this.#file);
  }

  /** A load that is new has read the files as they are now. */
  note(loadId: string, present: ConfDigests): void {
    if (this.#record?.loadId === loadId) return;
    this.#record = { loadId, ...present };
    try {
      writeFileSync(this.#file, JSON.stringify(this.#record), { mode: 0o600 });
    } catch {
      // The track file is on the same disk, and its failure is reported.
    }
  }

  /** @returns null if there is none, or if that load has no record */
  editSince(loadId: string, present: ConfDigests): UnloadedEdit | null {
    const record = this.#record;
    if (record?.loadId !== loadId) return null;
    const [changesVips, isHarmless] = [record.vips !== present.vips, record.rest === present.rest];
    return changesVips || !isHarmless ? { changesVips, isHarmless } : null;
  }
}

/** For a command, which cannot wait for raftwalld's alarm. @returns null if there is none, or if that is not known */
export function findUnloadedEdit(fifo: string): UnloadedEdit | null {
  const process = new KeepalivedProcess();
  if (!process.isRunning() || process.configFile === null) return null;
  try {
    const source = readKeepalivedSource(process.configFile, process.configId);
    return new KeepalivedLoad(fifo).editSince(process.loadId, digestsOf(source));
  } catch (error) {
    if (error instanceof KeepalivedConfError) return null;
    throw error;
  }
}

function readRecord(file: string): LoadRecord | null {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return null;
  }
}
