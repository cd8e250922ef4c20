import { open, readFile, rename } from 'node:fs/promises';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type { Index, NodeId } from '../core/types.ts';
import { PeersFileError } from './errors.ts';

/** What is remembered of a peer. */
export interface KnownPeer {
  /** The identity of its data directory, 32 hex digits. */
  readonly incarnation: string;
  /**
   * The index of the entry that added it, as known at the first contact, or 0 for an initial member. Null in the file of an
   * older version.
   */
  readonly joinedAt: Index | null;
}

type KnownPeers = ReadonlyMap<NodeId, KnownPeer>;

/**
 * Version 2 has a checksum, because a damaged id would let a wiped member pass for a new one. The `joinedAt` indexes have a
 * separate checksum, so that versions without them can still read the file.
 */
const formatVersion = 2;

interface Content {
  readonly version?: unknown;
  readonly peers?: unknown;
  readonly checksum?: unknown;
  readonly joinedAt?: unknown;
  readonly joinedAtChecksum?: unknown;
}

/**
 * The peers that a member has met, from a JSON file; none when there is no such file.
 *
 * @throws {PeersFileError} If the file cannot be read, or is not what was written.
 */
export async function readPeersFile(file: string): Promise<KnownPeers> {
  let text: string;
  try {
    text = await readFile(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return new Map();
    throw new PeersFileError(file, 'the file of known peers cannot be read', error);
  }
  return decode(file, text);
}

/** Whether the content of the file is damaged. False for one that is missing, cannot be read, or has another format version. */
export async function isPeersFileDamaged(file: string): Promise<boolean> {
  const text = await readFile(file, 'utf8').catch(() => null);
  if (text === null) return false;
  try {
    const { version }: Content = JSON.parse(text);
    if (typeof version !== 'number' || version === formatVersion) decode(file, text);
    return false;
  } catch {
    return true;
  }
}

/**
 * Replaces the file in one step, durably.
 *
 * @throws {PeersFileError} If the disk refuses.
 */
export async function writePeersFile(file: string, known: KnownPeers): Promise<void> {
  try {
    await replaceFile(file, encode(known));
  } catch (error) {
    throw new PeersFileError(file, 'the file of known peers cannot be written', error);
  }
}

function encode(known: KnownPeers): string {
  const all = [...known];
  const peers = Object.fromEntries(all.map(([id, { incarnation }]) => [id, incarnation]));
  const joinedAt = Object.fromEntries(all.map(([id, one]) => [id, one.joinedAt]));
  const content: Content = {
    ...{ version: formatVersion, peers, checksum: checksumOf(peers) },
    ...{ joinedAt, joinedAtChecksum: checksumOf(joinedAt) },
  };
  return `${JSON.stringify(content, null, 2)}\n`;
}

function decode(file: string, text: string): KnownPeers {
  let content: Content | null;
  try {
    content = JSON.parse(text);
  } catch (error) {
    throw new PeersFileError(file, 'the file of known peers is no JSON', error);
  }
  const { version, peers, checksum } = content ?? {};
  const { joinedAt = {}, joinedAtChecksum = checksumOf({}) } = content ?? {};
  if (version !== formatVersion) {
    const found = JSON.stringify(version);
    const problem = `the file of known peers has version ${found}, not ${formatVersion}`;
    throw new PeersFileError(file, problem);
  }
  const isWhole = checksum === checksumOf(peers) && joinedAtChecksum === checksumOf(joinedAt);
  if (!isWhole || !isIncarnations(peers) || !isIndexes(joinedAt)) {
    throw new PeersFileError(file, 'the file of known peers is damaged');
  }
  const known = Object.entries(peers).map(([id, incarnation]) => {
    return [id, { incarnation, joinedAt: joinedAt[id] ?? null }] as const;
  });
  return new Map(known);
}

function checksumOf(peers: unknown): string {
  return crc32(JSON.stringify(peers) ?? '')
    .toString(16)
    .padStart(8, '0');
}

function isIncarnations(peers: unknown): peers is Record<NodeId, string> {
  if (typeof peers !== 'object' || peers === null) return false;
  return Object.values(peers).every((one) => /^[0-9a-f]{32}$/.test(String(one)));
}

function isIndexes(joinedAt: unknown): joinedAt is Record<NodeId, Index | null> {
  if (typeof joinedAt !== 'object' || joinedAt === null) return false;
  return Object.values(joinedAt).every((one) => one === null || Number.isSafeInteger(one));
}

async function replaceFile(file: string, text: string): Promise<void> {
  const draft = `${file}.tmp`;
  const handle = await open(draft, 'w', 0o600);
  try {
    await handle.writeFile(text);
    await handle.datasync();
  } finally {
    await handle.close();
  }
  await rename(draft, file);
  const directory = await open(path.dirname(file), 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
