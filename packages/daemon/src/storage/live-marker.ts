import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DaemonConfig } from '../config/options.ts';
import { liveMarkerName } from '../config/state-names.ts';
import { replaceFile } from '../setup/replace-file.ts';

/**
 * `deploy/systemd/guard` acts only while this file exists. It runs before the network is up, and reads no configuration. So the file
 * is in the unit's state directory, wherever `node.dataDir` is.
 */
export async function updateLiveMarker(
  { node, kernel }: DaemonConfig,
  environment: NodeJS.ProcessEnv,
): Promise<void> {
  const [directory] = environment['STATE_DIRECTORY']?.split(':') ?? [];
  if (!directory) return;
  const file = join(directory, liveMarkerName);
  if (node.witness || !kernel.apply) await rm(file, { force: true });
  else if (!existsSync(file))
    await replaceFile(file, 'The sessions are guarded at a boot and at a shutdown.\n');
}
