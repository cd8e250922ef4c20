import { join } from 'node:path';
import { stringify } from 'yaml';
import type { DaemonConfig } from '../config/options.ts';
import { localKeysName } from '../config/state-names.ts';

/** What `raftwall up` and raftwalld have found out about this machine. raftwall.yaml goes before it. */
export interface LocalKeys {
  readonly id: string;
  readonly hasJoined: boolean;
  readonly isTrial: boolean;
  readonly blockedPorts: readonly number[];
}

export function localKeysFile(dataDir: string): string {
  return join(dataDir, localKeysName);
}

export function localKeysOf({ node, kernel }: DaemonConfig): LocalKeys {
  const blockedPorts = node.blockConntrackdPorts ?? [];
  return { id: node.id, hasJoined: node.join, isTrial: !kernel.apply, blockedPorts };
}

export function localKeysText({ id, hasJoined, isTrial, blockedPorts }: LocalKeys): string {
  const document = {
    node: {
      id,
      ...(hasJoined && { join: true }),
      ...(blockedPorts.length > 0 && { blockConntrackdPorts: blockedPorts }),
    },
    ...(isTrial && { kernel: { apply: false } }),
  };
  return `# Written by raftwall. These keys add to raftwall.yaml.\n${stringify(document)}`;
}
