import { validateConfig } from './config-file.ts';
import { valueAt, withValue } from './document-keys.ts';
import { ConfigError, Faults } from './fault.ts';
import { describe, isMapping } from './field.ts';
import { withMachineDefaults } from './machine-defaults.ts';
import type { DaemonConfig } from './options.ts';
import { changedKeys } from './reload-plan.ts';
import { isInSections, type Sections, sectionNames, sectionsOf, withSections } from './settings.ts';
import { writtenConfig } from './written-config.ts';
import { readYaml } from './yaml-document.ts';

export interface SettingsFile {
  /** In canonical form. */
  readonly sections: Sections;
  /** The other keys of a whole raftwall.yaml that differ from the running ones. */
  readonly ignoredKeys: readonly string[];
}

/**
 * Reads the file of `raftwall config apply`: some of the sections, or a whole raftwall.yaml, which sets them all.
 * @throws {ConfigError} With the place of each error.
 */
export function parseSettingsFile(text: string, running: DaemonConfig): SettingsFile {
  const document = readYaml(text.replace(/^\ufeff/, '').replace(/\r\n?/g, '\n'));
  const { locate } = document;
  const value = nested(document.value);
  const otherKeys = (config: DaemonConfig): string[] =>
    changedKeys(running, config).filter((key) => !isInSections(key, sectionNames));
  const has = (key: string): boolean => valueAt(value, key) !== undefined;
  if (has('peers') && has('cluster.name') && (has('node') || has('cluster.members'))) {
    const whole = withMachineDefaults(unhidden(value, writtenConfig(running)), null);
    const { config } = validateConfig({ value: whole, locate });
    return { sections: sectionsOf(config), ignoredKeys: otherKeys(config) };
  }
  const faults = new Faults(locate);
  const { config } = withSections(running, isMapping(value) ? givenKeys(value) : {}, locate);
  const names = sectionNames.filter((name) => valueAt(value, name) !== undefined);
  for (const key of otherKeys(config).filter((it) => valueAt(value, it) !== undefined)) {
    faults.add(
      key.split('.'),
      'is not a cluster setting, so it has to be changed in raftwall.yaml',
      sectionNames.join(', '),
    );
  }
  for (const [name, it] of Object.entries(isMapping(value) ? value : {})) {
    if (it === null && valueAt(writtenConfig(running), name) === undefined && !isSection(name))
      faults.add([name], 'is not a cluster setting', sectionNames.join(', '));
  }
  if (names.length + faults.list.length === 0)
    faults.add([], `is ${describe(value)}, without cluster settings`, sectionNames.join(', '));
  if (faults.list.length > 0) throw new ConfigError(faults.list);
  return { sections: sectionsOf(config, names), ignoredKeys: [] };
}

/** A key beside the sections replaces only itself, so that it is validated with its neighbors. */
function givenKeys(document: Sections): Sections {
  return Object.fromEntries(
    Object.entries(document).flatMap(([name, value]) => {
      if (isSection(name)) return [[name, value]];
      if (!isMapping(value)) return value === null ? [] : [[name, value]];
      return Object.entries(value).map(([key, it]) => [`${name}.${key}`, it]);
    }),
  );
}

function isSection(name: string): boolean {
  return isInSections(name.toLowerCase(), sectionNames);
}

/** The manual names sections as `capture.filter`, so a file may too. */
function nested(document: unknown): unknown {
  if (!isMapping(document)) return document;
  return Object.entries(document).reduce<unknown>(
    (result, [name, value]) =>
      name.includes('.')
        ? withValue(result, name, value ?? {})
        : { ...(result as object), [name]: merged(valueAt(result, name), value) },
    {},
  );
}

function merged(earlier: unknown, value: unknown): unknown {
  return isMapping(earlier) && isMapping(value) ? { ...earlier, ...value } : value;
}

/**
 * The configuration that a daemon has reported through its API.
 * @param file It provides the values that the API hides.
 * @throws {ConfigError} If the daemon is a later release with other keys.
 */
export function reportedConfig(reported: unknown, file: DaemonConfig): DaemonConfig {
  const value = unhidden(reported, writtenConfig(file));
  return validateConfig({ value, locate: () => null }).config;
}

/** `raftwall config` prints `(hidden)` for secrets, which are no cluster settings. */
function unhidden(value: unknown, running: unknown): unknown {
  if (value === '(hidden)' || (Array.isArray(value) && value.includes('(hidden)'))) return running;
  if (!isMapping(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, it]) => [key, unhidden(it, valueAt(running, key))]),
  );
}
