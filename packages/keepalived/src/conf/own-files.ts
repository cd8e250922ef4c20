// The files that raftwall writes for keepalived.conf to include. Their names stand in operators' templates, so they never change.
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Place } from './remarks.ts';

/** An `include` line for one of these files, which need not exist yet. */
export interface OwnInclude extends Place {
  /** Without symbolic links. */
  readonly path: string;
}

/** A track file that always holds 1. Its weight shifts a priority without a change of the `priority` line. */
export const OFFSET_NAME = 'raftwall_offset';

export function ownDirectoryOf(mainFile: string): string {
  return realPathOf(join(dirname(mainFile), 'raftwall'));
}

/** The file for the top of keepalived.conf. */
export function globalFileOf(mainFile: string): string {
  return join(ownDirectoryOf(mainFile), 'global.conf');
}

/** The file for the end of a `vrrp_sync_group` or a `vrrp_instance`. */
export function blockFileOf(mainFile: string, kind: 'group' | 'instance', name: string): string {
  const escaped = name.replace(/[^\w.-]/gu, (it) => `%${Buffer.from(it).toString('hex')}`);
  return join(ownDirectoryOf(mainFile), `${kind}-${escaped}.conf`);
}

export function offsetFileOf(mainFile: string): string {
  return join(ownDirectoryOf(mainFile), 'offset');
}

export function isOwnFile(path: string): boolean {
  return /(?:^|\/)raftwall\/(?:offset|(?:global|(?:group|instance)-[\w.%-]+)\.conf)$/.test(path);
}

/** Without symbolic links, also for a file that does not exist yet. */
export function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync.native(path);
  return join(realPathOf(dirname(path)), basename(path));
}
