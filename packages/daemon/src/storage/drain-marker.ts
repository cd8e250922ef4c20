import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DaemonConfig } from '../config/options.ts';
import { drainMarkerName } from '../config/state-names.ts';
import { replaceFile } from '../setup/replace-file.ts';

export function isKeptDrained({ node }: DaemonConfig): boolean {
  return existsSync(join(node.dataDir, drainMarkerName));
}

export function keepDrained({ node }: DaemonConfig, isDrained: boolean): Promise<void> {
  const file = join(node.dataDir, drainMarkerName);
  return isDrained
    ? replaceFile(file, 'raftwalld starts drained until `raftwall undrain`.\n')
    : rm(file, { force: true });
}
