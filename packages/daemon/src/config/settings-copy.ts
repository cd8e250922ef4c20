import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LoadedConfig } from './config-file.ts';
import type { DaemonConfig } from './options.ts';
import { noSettings, type Settings, withSections } from './settings.ts';
import { settingsCopyName } from './state-names.ts';

/** The cluster settings that the node last ran. It starts with them, before it has read the log. */
export function settingsCopyFile({ node }: DaemonConfig): string {
  return join(node.dataDir, settingsCopyName);
}

/** @throws {Error} If there is no copy, or it is not JSON. */
export async function readSettingsCopy(config: DaemonConfig): Promise<Settings> {
  return JSON.parse(await readFile(settingsCopyFile(config), 'utf8'));
}

/** The file's configuration with that copy. One that is damaged or does not fit is left out; the log has the original. */
export async function withSettingsCopy(
  loaded: LoadedConfig,
): Promise<LoadedConfig & { readonly settings: Settings }> {
  try {
    const settings = await readSettingsCopy(loaded.config);
    return { ...withSections(loaded.config, settings.sections), settings };
  } catch {
    return { ...loaded, settings: noSettings };
  }
}
