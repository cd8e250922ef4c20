import { basename, dirname, join, resolve } from 'node:path';
import { defaulted } from './field.ts';
import { flag } from './scalar-fields.ts';

export interface RulesOptions {
  readonly managed: boolean;
}

/** Keys of `rules`. */
export const rulesFields = {
  managed: defaulted(
    "Whether this firewall loads the cluster's ruleset. It gives every admin token power over its nftables rules. A reload applies it.",
    flag,
    false,
  ),
};

/** It lies beside raftwall.yaml. */
const defaultIncludeDirectory = '/etc/raftwall/rules.d';

export function includeDirectoryOf(configFile: string | undefined): string {
  if (configFile === undefined) return defaultIncludeDirectory;
  return join(dirname(resolve(configFile)), basename(defaultIncludeDirectory));
}

export function confirmedRulesFile(dataDir: string): string {
  return join(dataDir, 'rules', 'confirmed.nft');
}

/** The files that nftables.service loads on Debian and on RHEL. @param etc `/etc`, or that of another root */
export function nftablesConfs(etc: string): string[] {
  return [join(etc, 'nftables.conf'), join(etc, 'sysconfig', 'nftables.conf')];
}

export function includesFile(conf: string, file: string): boolean {
  return [...conf.matchAll(/^\s*include\s+"([^"]+)"/gm)].some(([, name]) => name === file);
}
