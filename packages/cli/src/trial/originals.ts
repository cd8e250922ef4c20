import { existsSync, readFileSync, statSync } from 'node:fs';
import { chmod, chown, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { originalsName } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import type { FileWriter } from '../setup/file-changes.ts';
import type { SetupEdits } from '../setup/keepalived-removal.ts';
import type { Machine } from '../setup/machine.ts';
import type { Plan } from '../setup/plan.ts';
import type { Undo } from '../setup/undo.ts';

/** What `trial accept` has changed, so that `trial abort` can put it back. */
export interface Originals {
  readonly beLiberal: string;
  /** The bytes as Latin-1. */
  readonly files: readonly {
    readonly path: string;
    readonly before: string;
    readonly after: string;
  }[];
  readonly access: readonly {
    readonly path: string;
    readonly gid: number;
    readonly mode: number;
  }[];
}

const beLiberalFile = '/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal';

/** Not in the data directory: raftwalld's user could change it there, and root writes its content into keepalived.conf. */
export function originalsFile({ configFile }: Machine): string {
  return join(dirname(configFile), originalsName);
}

export function readBeLiberal(): string {
  return readFileSync(beLiberalFile, 'latin1').trim();
}

/** A repeated `accept` keeps the record of the first. */
export async function recordOriginals(
  writer: FileWriter,
  plan: Plan,
  machine: Machine,
  undo: Undo,
): Promise<void> {
  if (existsSync(originalsFile(machine))) return;
  const originals: Originals = {
    beLiberal: readBeLiberal(),
    files: plan.keepalivedChanges.map(({ path, before, after }) => ({
      path,
      before: before?.toString('latin1') ?? '',
      after: after.toString('latin1'),
    })),
    access: plan.grants.map(({ path }) => ({
      path,
      gid: statSync(path).gid,
      mode: statSync(path).mode,
    })),
  };
  await writer.write(originalsFile(machine), `${JSON.stringify(originals)}\n`, { mode: 0o600 });
  undo.add(`set nf_conntrack_tcp_be_liberal to ${originals.beLiberal}`, () =>
    restoreSettings(originals),
  );
}

/** @returns null if this firewall has not run `trial accept` */
export function readOriginals(machine: Machine): Originals | null {
  const file = originalsFile(machine);
  if (!existsSync(file)) return null;
  try {
    const { beLiberal, files, access } = JSON.parse(readFileSync(file, 'utf8').trim()) as Originals;
    return { beLiberal: beLiberal.trim(), files: [...files], access: [...access] };
  } catch (cause) {
    const next =
      'Nothing was changed. Move it away: the old values then come from the .before-raftwall files.';
    throw new CommandError(`${file} is damaged`, next, { cause });
  }
}

export function editsOf({ files }: Originals): SetupEdits {
  const contents = (side: 'before' | 'after'): Map<string, Buffer> =>
    new Map(files.map((it) => [it.path, Buffer.from(it[side], 'latin1')]));
  return { before: contents('before'), after: contents('after') };
}

export async function restoreSettings({ beLiberal, access }: Originals): Promise<void> {
  if (readBeLiberal() !== beLiberal) await writeFile(beLiberalFile, beLiberal);
  for (const { path, gid, mode } of access.filter((it) => existsSync(it.path))) {
    await chown(path, statSync(path).uid, gid);
    await chmod(path, mode);
  }
}
