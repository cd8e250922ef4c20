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

/** The files from which a firewall gets its rules at a boot. `deploy/systemd/guard` knows them too. */
export interface BootFiles {
  /** The ruleset in the data directory. */
  readonly dataCopy: string;
  /** The same beside raftwall.yaml. nftables.conf includes this one. */
  readonly secondCopy: string;
  /** It exists while the copies have an nftables.conf that nftables.service did not load before the setup. */
  readonly notInForce: string;
  /** The nftables.conf that `up` has taken over, with the files that it includes. Only root may be able to read those. */
  readonly expanded: string;
  /** One of them should include a copy. */
  readonly confs: readonly string[];
}

export function bootFilesOf(configFile: string, dataDir: string): BootFiles {
  const directory = dirname(resolve(configFile));
  return {
    dataCopy: join(dataDir, 'rules', 'confirmed.nft'),
    secondCopy: join(directory, 'boot', 'rules.nft'),
    notInForce: join(directory, 'boot', 'not-in-force'),
    expanded: join(directory, 'boot', 'taken-over.nft'),
    confs: nftablesConfs(dirname(directory)),
  };
}

/** The first line of a copy that has a revision, up to its id. Any other copy has the nftables.conf that the setup has taken over. */
export const revisionHeader = '# Written by raftwalld. Change it with `raftwall rules apply`. Id: ';

export function includesCopy(conf: string, { dataCopy, secondCopy }: BootFiles): boolean {
  return includesFile(conf, secondCopy) || includesFile(conf, dataCopy);
}

/** The files that nftables.service loads on Debian and on RHEL. @param etc `/etc`, or that of another root */
export function nftablesConfs(etc: string): string[] {
  return [join(etc, 'nftables.conf'), join(etc, 'sysconfig', 'nftables.conf')];
}

export function includesFile(conf: string, file: string): boolean {
  return [...conf.matchAll(/^\s*include\s+"([^"]+)"/gm)].some(([, name]) => name === file);
}
