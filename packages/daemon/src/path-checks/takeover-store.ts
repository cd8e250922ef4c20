import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger, TakeoverRecord, TakeoverStore } from '@raftwall/replicator';
import { takeoversName } from '../config/state-names.ts';
import { coalesced } from '../runtime/pacing.ts';
import { RecordFile } from '../storage/record-file.ts';

const bytesMax = 4 * 1024 * 1024;

/** One traffic group's file. Without it, more paths are untested until the firewall has learned them again. */
export function openTakeoverStore(
  dataDir: string,
  group: string,
  logger: Pick<Logger, 'warn'>,
): TakeoverStore {
  const directory = join(dataDir, takeoversName);
  const file = new RecordFile(join(directory, group), { bytesMax, reserveBytes: 0 });
  const { records, damage } = file.read();
  if (damage !== null) logger.warn({}, `${damage}. The path checks forget earlier takeovers`);
  const record = records[0] ? (JSON.parse(records[0].toString()) as TakeoverRecord) : null;
  let newest = record;
  const writeNewest = coalesced(async () => {
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await file.replace([Buffer.from(JSON.stringify(newest))]);
    } catch (err) {
      logger.warn({ err }, `Could not write ${file.path}`);
    }
  });
  return {
    record,
    write: (next) => {
      newest = next;
      void writeNewest();
    },
  };
}
