import { lstat, stat, statfs } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { DraftConfig } from './draft.ts';
import { type Fault, Faults, type KeyPath } from './fault.ts';
import type { DaemonConfig } from './options.ts';
import { stateNames } from './state-names.ts';
import { DEFAULT_TRACK_FILE } from './vrrp-options.ts';

/** A path that the daemon creates. */
interface OwnPath {
  readonly at: KeyPath;
  readonly path: string;
  readonly kind: 'directory' | 'socket' | 'FIFO' | 'file';
}

/** A track file is first written under a name that is up to 9 bytes longer. */
const trackNameBytesMax = 246;
const PROC_SUPER_MAGIC = 0x9fa0;

/** Reports paths that the daemon could not create because of their form or because of each other. */
export function checkOwnPaths(draft: DraftConfig, faults: Faults): void {
  const all = ownPaths(draft);
  for (const [index, own] of all.entries()) {
    const problem = [formProblem(own), ...all.map((other, i) => clash(own, other, i < index))].find(
      (it) => it !== null,
    );
    if (problem !== undefined) {
      faults.add(own.at, `is ${own.path}, ${problem}`, `a path of its own for a ${own.kind}`);
    }
  }
}

/** Finds the paths of this machine that hold something else than the daemon creates there. */
export async function occupiedPaths(config: DaemonConfig): Promise<readonly Fault[]> {
  const { node, api, vrrp } = config;
  const groups = vrrp?.groups.map(({ trackFile }) => ({ trackFile })) ?? [];
  const tracks = groups.length === 1 ? { ...groups[0], groups: null } : { groups };
  const draft = { node, api, vrrp: vrrp && { fifo: vrrp.fifo, ...tracks } };
  const faults = new Faults(() => null);
  for (const own of ownPaths(draft)) {
    const problem = await occupation(own);
    if (problem === null) continue;
    faults.add(own.at, `is ${own.path}, ${problem}`, `a new path or a ${own.kind}`);
  }
  return faults.list;
}

function ownPaths({ node, api, vrrp }: DraftConfig): readonly OwnPath[] {
  const own = (kind: OwnPath['kind'], path: string | undefined, ...at: KeyPath): OwnPath[] =>
    path === undefined ? [] : [{ kind, path, at }];
  const always = [
    ...own('directory', node?.dataDir, 'node', 'dataDir'),
    ...own('socket', api?.socket, 'api', 'socket'),
  ];
  if (!vrrp || node?.witness) return always;
  const trackFiles =
    vrrp.groups?.flatMap((it, i) => own('file', it.trackFile, 'vrrp', 'groups', i, 'trackFile')) ??
    own('file', vrrp.trackFile ?? DEFAULT_TRACK_FILE, 'vrrp', 'trackFile');
  return [...always, ...own('FIFO', vrrp.fifo, 'vrrp', 'fifo'), ...trackFiles];
}

function formProblem({ path, kind }: OwnPath): string | null {
  if (kind !== 'directory' && path.endsWith('/')) return 'which ends in a slash';
  const isLong = kind === 'file' && Buffer.byteLength(basename(path)) > trackNameBytesMax;
  return isLong ? `whose name is longer than ${trackNameBytesMax} bytes` : null;
}

/** @param isEarlier Of two equal paths only the later one is reported. */
function clash(own: OwnPath, other: OwnPath, isEarlier: boolean): string | null {
  const [path, otherPath] = [resolve(own.path), resolve(other.path)];
  const key = other.at.join('.');
  if (path === otherPath) {
    // The checks of `vrrp` report a FIFO and track files that are equal.
    return isEarlier && other.at[0] !== 'vrrp' ? `which is ${key} too` : null;
  }
  if (other.kind !== 'directory') {
    return path.startsWith(`${otherPath}/`) ? `which is below ${key}` : null;
  }
  const isState = stateNames.some((name) => `${path}/`.startsWith(`${join(otherPath, name)}/`));
  return isState ? `which raftwalld uses for the data in ${key}` : null;
}

async function occupation({ path, kind }: OwnPath): Promise<string | null> {
  // Node's recursive mkdir would never return there.
  if (await isInProc(path)) return 'which is in the proc file system';
  try {
    const found = await (kind === 'socket' ? lstat : stat)(path);
    const fits = {
      directory: found.isDirectory(),
      socket: found.isSocket(),
      FIFO: found.isFIFO(),
      file: !found.isDirectory(),
    };
    return fits[kind] ? null : `which exists and is not a ${kind}`;
  } catch (error) {
    const isBlocked = (error as NodeJS.ErrnoException).code === 'ENOTDIR';
    return isBlocked
      ? `but ${dirname(path)} cannot be a directory: part of the path is a file`
      : null;
  }
}

/** Decided by the nearest part of the path that exists. */
async function isInProc(path: string): Promise<boolean> {
  const found = await statfs(path).catch(() => null);
  if (found !== null) return found.type === PROC_SUPER_MAGIC;
  return path !== dirname(path) && isInProc(dirname(path));
}
