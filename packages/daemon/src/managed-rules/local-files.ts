import { createHash } from 'node:crypto';
import { includeLimits } from './includes.ts';
import { pack, type Ruleset, unpack } from './ruleset.ts';

/** A file that a ruleset includes from rules.d. */
export interface LocalFile {
  /** Below rules.d. */
  readonly path: string;
  readonly digest: string;
  /** Missing if it is too large to be sent. */
  readonly text?: string | undefined;
}

/** What a revision records of rules.d. */
export interface LocalFiles {
  /** Equal on all firewalls. These copies are loaded, so each has its text. */
  readonly shared: readonly LocalFile[];
  /** The other files of each firewall that took part. They are loaded from its disk, and the texts serve for a diff. */
  readonly own: readonly { readonly firewall: string; readonly files: readonly LocalFile[] }[];
}

/** By firewall. */
export type FirewallFiles = ReadonlyMap<string, readonly LocalFile[]>;

/** If the files do not fit into a message, the texts above the next of these lengths are left out. */
const textLengthsMax = [includeLimits.bytes, 64 * 1024, -1];
const unpackedBytesMax = 2 * includeLimits.bytes;

export function localFileOf(path: string, text: string): LocalFile {
  return { path, digest: createHash('sha256').update(text).digest('hex').slice(0, 32), text };
}

/** null if the ruleset includes nothing, or if release 0.6.0 has stored it. */
export async function localFilesOf(ruleset: Ruleset | null): Promise<LocalFiles | null> {
  return ruleset?.local === undefined ? null : await unpackFiles(ruleset.local);
}

export async function unpackFiles<Files>(packed: string): Promise<Files> {
  return JSON.parse(await unpack(packed, unpackedBytesMax));
}

/** Packs as many texts as fit. @param build gets a function that leaves the others out */
export async function packFiles(
  lengthMax: number,
  build: (shorten: (files: readonly LocalFile[]) => LocalFile[]) => unknown,
): Promise<string> {
  let packed = '';
  for (const textLengthMax of textLengthsMax) {
    const shorten = (it: LocalFile): LocalFile =>
      (it.text?.length ?? 0) > textLengthMax ? { ...it, text: undefined } : it;
    const json = JSON.stringify(build((files) => files.map(shorten)));
    if (Buffer.byteLength(json) > unpackedBytesMax) continue;
    packed = await pack(json);
    if (packed.length <= lengthMax) break;
  }
  return packed;
}

/** @param hasAllFirewalls otherwise no file is known to be equal on all */
export function recordOf(found: FirewallFiles, hasAllFirewalls: boolean): LocalFiles {
  const all = [...found.values()];
  const isShared = (file: LocalFile): boolean =>
    hasAllFirewalls && file.text !== undefined && all.every((files) => hasFile(files, file));
  const shared = (all[0] ?? []).filter(isShared);
  return { shared, own: ownFiles(found, shared) };
}

/** An earlier record with its copies, and with the other files as they are now. */
export function renewed({ shared, own }: LocalFiles, found: FirewallFiles): LocalFiles {
  const known = own.map(({ firewall, files }) => [firewall, found.get(firewall) ?? files] as const);
  return { shared, own: ownFiles(new Map(known), shared) };
}

/** The files that one firewall has loaded, as far as the record shows. */
export function filesOn(firewall: string, local: LocalFiles | null): LocalFile[] {
  const own = local?.own.find((it) => it.firewall === firewall)?.files ?? [];
  return [...(local?.shared ?? []), ...own];
}

export function hasFile(files: readonly LocalFile[], { path, digest }: LocalFile): boolean {
  return files.some((it) => it.path === path && it.digest === digest);
}

function ownFiles(found: FirewallFiles, shared: readonly LocalFile[]): LocalFiles['own'] {
  return [...found].map(([firewall, files]) => ({
    firewall,
    files: files.filter((it) => !hasFile(shared, it)),
  }));
}
