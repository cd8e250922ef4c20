import { parseConfig } from './config-file.ts';
import type { Fault } from './fault.ts';
import { withSections } from './settings.ts';
import { parseSettingsFile } from './settings-file.ts';
import { configWarnings, warningsOf } from './warnings.ts';

/** The functions whose time grows with the size of a configuration. They take and return plain data. */
const configJobs = {
  parseConfig,
  parseSettingsFile,
  withSections,
  warningsOf,
  configWarnings,
} as const;

export type ConfigJobs = typeof configJobs;

export interface ConfigJob {
  readonly name: keyof ConfigJobs;
  readonly args: readonly unknown[];
}

export type ConfigAnswer = { readonly result: unknown } | { readonly faults: readonly Fault[] };

export function runJob({ name, args }: ConfigJob): unknown {
  return Reflect.apply(configJobs[name], null, args);
}
