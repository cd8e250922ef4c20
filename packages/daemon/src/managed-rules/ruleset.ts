import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import { type RulesOrigin, rulesBytesMax } from '@raftwall/admin-api/client';
import type { SettingsRevision } from '@raftwall/replicator';

/** An nftables file, as members send it and as the log has it. */
export interface Ruleset {
  /** Of the change that has brought it. */
  readonly id: string;
  /** The file's name in messages. */
  readonly name: string;
  /** Deflated, in Base64. It has the text of all includes, apart from those of rules.d. */
  readonly data: string;
  /** Missing if the text is one file. */
  readonly origins?: readonly RulesOrigin[] | undefined;
  /** Its `LocalFiles`, packed as `data` is. */
  readonly local?: string | undefined;
  readonly message?: string | undefined;
}

/** It fits into one call between members. No file of 1 MiB is longer. */
export const packedLengthMax = 1_500_000;

/** The last line counts as complete, with or without its line end. */
export async function pack(text: string): Promise<string> {
  return (await promisify(deflateRaw)(text.replace(/\n$/, ''))).toString('base64');
}

export async function unpack(packed: string, bytesMax: number): Promise<string> {
  const bytes = Buffer.from(packed, 'base64');
  return `${await promisify(inflateRaw)(bytes, { maxOutputLength: bytesMax })}\n`;
}

/** @returns an empty text for no ruleset */
export async function textOf(ruleset: Pick<Ruleset, 'data'> | null): Promise<string> {
  return ruleset === null ? '' : await unpack(ruleset.data, rulesBytesMax);
}

const parsed = new WeakMap<SettingsRevision, Ruleset>();

export function rulesetOf(revision: SettingsRevision | undefined): Ruleset | null {
  if (revision?.rules === undefined) return null;
  if (!parsed.has(revision)) parsed.set(revision, JSON.parse(revision.rules));
  return parsed.get(revision)!;
}

/** For the history. Moved lines do not count. */
export function changeText(before: string, after: string): string {
  const counts = new Map<string, number>();
  const count = (text: string, step: number): void => {
    for (const line of text.split('\n'))
      if (line.trim() !== '') counts.set(line, (counts.get(line) ?? 0) + step);
  };
  count(before, -1);
  count(after, 1);
  const sum = (sign: number): number =>
    [...counts.values()].reduce((total, it) => total + Math.max(0, sign * it), 0);
  return `rules, lines +${sum(1)} -${sum(-1)}`;
}
