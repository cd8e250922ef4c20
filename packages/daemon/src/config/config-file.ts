import { assemble } from './assemble.ts';
import { checkAcrossKeys } from './cross-checks.ts';
import { configFields } from './draft.ts';
import { ConfigError, Faults, fileFault } from './fault.ts';
import { mapping } from './field.ts';
import { withMachineDefaults } from './machine-defaults.ts';
import type { DaemonConfig } from './options.ts';
import { readTextFile } from './text-file.ts';
import { warningsOf } from './warnings.ts';
import { readYaml, type YamlDocument } from './yaml-document.ts';

/** Largest configuration file in bytes; a cluster of 64 members needs a few thousand. */
export const FILE_BYTES_MAX = 1 << 20;

/** A configuration without faults, and what a person should know about it all the same. */
export interface LoadedConfig {
  readonly config: DaemonConfig;
  readonly warnings: readonly string[];
}

/**
 * Reads and validates a configuration file.
 * @throws {ConfigError} If the file cannot be read or has faults; all of them are named.
 */
export async function readConfigFile(file: string): Promise<LoadedConfig> {
  return parseConfig(await readConfigText(file), file);
}

/** @throws {ConfigError} If the file cannot be read. */
export async function readConfigText(file: string): Promise<string> {
  try {
    return await readTextFile(file, FILE_BYTES_MAX);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw fileFault(`cannot be read: ${reason}`, `a readable YAML file at ${file}`);
  }
}

/**
 * Validates the text of a configuration, with the keys that it leaves to this machine.
 * @param file Where the text is from.
 * @throws {ConfigError} If it has faults; all of them are named.
 */
export function parseConfig(text: string, file: string | null = null): LoadedConfig {
  if (text.length > FILE_BYTES_MAX) {
    throw fileFault('is too long', `at most ${FILE_BYTES_MAX} characters`);
  }
  const { value, locate } = readYaml(text);
  return validateConfig({ value: withMachineDefaults(value, file), locate });
}

/** @throws {ConfigError} As `parseConfig`. */
export function validateConfig({ value, locate }: YamlDocument): LoadedConfig {
  const faults = new Faults(locate);
  const draft = mapping(configFields).read(value, [], faults);
  if (draft !== undefined) checkAcrossKeys(draft, faults);
  if (draft === undefined || faults.list.length > 0) throw new ConfigError(faults.list);
  const config = assemble(draft);
  return { config, warnings: warningsOf(config) };
}
