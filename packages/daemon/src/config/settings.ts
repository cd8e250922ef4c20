import { type LoadedConfig, validateConfig } from './config-file.ts';
import { valueAt, withValue } from './document-keys.ts';
import type { Locate } from './fault.ts';
import { groupOfAddress } from './group-addresses.ts';
import type { DaemonConfig } from './options.ts';
import { writtenConfig } from './written-config.ts';

/** The parts of the configuration that can come from the log. Each comes whole, from there or from the file. */
export const sectionNames = [
  'cluster.virtualAddresses',
  'capture.filter',
  'replication',
  'steering',
  'sets',
] as const;

/** By section, as a file has them. null means the default. */
export type Sections = Readonly<Record<string, unknown>>;

export interface Settings {
  /** 0 before the first. */
  readonly revision: number;
  readonly sections: Sections;
}

export const noSettings: Settings = { revision: 0, sections: {} };

/** It decides which queues the data thread has, so it needs a restart. */
const fileOnlyKey = 'replication.asymmetric';

export function isInSections(key: string, names: readonly string[]): boolean {
  return key !== fileOnlyKey && names.some((name) => `${key}.`.startsWith(`${name}.`));
}

/** A document with other values at some keys. */
export function overlaid(document: unknown, sections: Sections): unknown {
  const result = Object.entries(sections).reduce(
    (it, [key, value]) => withValue(it, key, value),
    document,
  );
  return valueAt(result, fileOnlyKey) === undefined
    ? withValue(result, fileOnlyKey, valueAt(document, fileOnlyKey))
    : result;
}

export function sectionsOf(
  config: DaemonConfig,
  names: readonly string[] = sectionNames,
): Sections {
  const written = withValue(writtenConfig(config), fileOnlyKey, null);
  return Object.fromEntries(names.map((name) => [name, valueAt(written, name) ?? null]));
}

/**
 * A member's configuration with other values at some keys.
 * @throws {ConfigError} If they do not fit.
 */
export function withSections(
  config: DaemonConfig,
  sections: Sections,
  locate: Locate = () => null,
): LoadedConfig {
  const document = overlaid(writtenConfig(config), sections);
  const written = valueAt(document, 'vrrp.groups');
  if (!Array.isArray(written) || 'vrrp.groups' in sections)
    return validateConfig({ value: document, locate });
  const validate = (vipsOf: (at: number) => readonly string[]): LoadedConfig => {
    const groups = written.map((it, at) => ({ ...it, virtualAddresses: vipsOf(at) }));
    return validateConfig({ value: withValue(document, 'vrrp.groups', groups), locate });
  };
  const { virtualAddresses } = validate(() => []).config.cluster;
  return validate((at) => virtualAddresses.filter((vip) => groupOfVip(config, vip) === at));
}

/** A VIP stays in its traffic group. A new one goes to the only group, or to the one whose prefixes have it. */
function groupOfVip({ cluster, vrrp }: DaemonConfig, vip: string): number {
  const groups = vrrp?.groups ?? [];
  if (cluster.virtualAddresses.includes(vip)) return groupOfAddress(groups, vip);
  return groups.length === 1
    ? 0
    : groupOfAddress(
        groups.map(({ select }) => ({ select })),
        vip,
      );
}
