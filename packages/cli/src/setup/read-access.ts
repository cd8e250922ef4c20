import { realpathSync, statSync } from 'node:fs';
import { chmod, chown } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { KeepalivedSource } from '@raftwall/keepalived/conf';
import type { Machine } from './machine.ts';
import type { Undo } from './undo.ts';

/** The group and the mode that let raftwalld read a file or a directory. */
export interface Grant {
  readonly path: string;
  readonly gid: number;
  readonly mode: number;
}

const [READ, SEARCH] = [0o4, 0o1];

/** What raftwalld's user lacks to read keepalived.conf and its includes. A directory outside keepalived's own only gets a note. */
export function readAccessFor(
  { file, files }: KeepalivedSource,
  { owner, user, root }: Machine,
): { readonly grants: readonly Grant[]; readonly notes: readonly string[] } {
  if (owner === undefined) return { grants: [], notes: [] };
  const lacking = (path: string, wanted: number): readonly Grant[] => {
    const { uid, gid, mode } = statSync(path);
    const groupOrOthers = gid === owner.gid ? mode >> 3 : mode;
    if (((uid === owner.uid ? mode >> 6 : groupOrOthers) & wanted) === wanted) return [];
    // The old group may have had write access, and keepalived runs the file's scripts as root.
    return [{ path, gid: owner.gid, mode: (mode & 0o5707) | (wanted << 3) }];
  };
  const paths = [...new Set(files.map((it) => realpathSync(it)))];
  const home = realpathSync(dirname(file));
  const parents = [...paths, ...files].map((it) => realpathSync(dirname(it)));
  const directories = [...new Set(parents.flatMap(withAncestors))];
  const isOwn = (path: string): boolean => /keepalived[^/]*$/.test(home) && isBelow(path, home);
  const closed = directories.filter((it) => !isOwn(it) && it !== root && isBelow(it, root));
  return {
    grants: [
      ...directories.filter(isOwn).flatMap((it) => lacking(it, READ | SEARCH)),
      ...paths.flatMap((it) => lacking(it, READ)),
    ],
    notes: closed
      .flatMap((it) => lacking(it, SEARCH))
      .map(
        ({ path }) =>
          `raftwalld has to read keepalived's files. Let the user ${user} enter ${path}.`,
      ),
  };
}

export function grantText({ path, mode }: Grant, { user }: Machine): string {
  return `Read access for raftwalld: ${path} gets the group of ${user}, and the mode 0${mode.toString(8)}`;
}

export async function applyGrant({ path, gid, mode }: Grant, undo: Undo): Promise<void> {
  const before = statSync(path);
  undo.add(`restore the group and the mode of ${path}`, async () => {
    await chown(path, before.uid, before.gid);
    await chmod(path, before.mode);
  });
  await chmod(path, mode);
  await chown(path, before.uid, gid);
}

function withAncestors(path: string): readonly string[] {
  return path === '/' ? [] : [...withAncestors(dirname(path)), path];
}

function isBelow(path: string, directory: string): boolean {
  return join(path, '/').startsWith(join(directory, '/'));
}
