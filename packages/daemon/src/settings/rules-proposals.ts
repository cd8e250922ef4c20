import { randomUUID } from 'node:crypto';
import type { RulesRequest, SettingsDifference } from '@raftwall/admin-api';
import { rulesBytesMax } from '@raftwall/admin-api/client';
import { RefusalError, type SettingsRevision } from '@raftwall/replicator';
import { decodeText } from '../config/text-file.ts';
import {
  type FirewallFiles,
  filesOn,
  hasFile,
  type LocalFile,
  type LocalFiles,
  localFilesOf,
  packFiles,
  recordOf,
  renewed,
} from '../managed-rules/local-files.ts';
import type { RulesRollout } from '../managed-rules/rules-rollout.ts';
import {
  pack,
  packedLengthMax,
  type Ruleset,
  rulesetOf,
  textOf,
} from '../managed-rules/ruleset.ts';
import { grouped } from '../runtime/member-lines.ts';

/** A ruleset with its record of rules.d, before any firewall has checked it. */
export interface Proposal {
  readonly ruleset: Ruleset;
  /** For the history. */
  readonly action: string;
  readonly warnings: readonly string[];
  /** By firewall: the files that a rollback cannot restore. */
  readonly errors: ReadonlyMap<string, string>;
}

export interface ProposalSources {
  readonly rollout: Pick<RulesRollout, 'includes'>;
  /** The members that are no witnesses, reachable or not. */
  readonly firewalls: readonly string[];
}

export interface TextDifference extends SettingsDifference {
  readonly before: string;
  readonly after: string;
}

const otherHook = /\bhook\s+(?!\s|forward\b)/;

/** @throws {RefusalError} If it is too large, or a firewall cannot read an include. */
export async function proposalOf(
  { text, name = 'rules', origins, message }: RulesRequest,
  { rollout, firewalls }: ProposalSources,
): Promise<Proposal> {
  const clean = decodeText(Buffer.from(text));
  if (Buffer.byteLength(clean) > rulesBytesMax) throw tooLarge(name, `${rulesBytesMax} bytes`);
  const draft = { id: randomUUID(), name, data: await pack(clean), origins, message };
  requireFit(draft);
  const found = await rollout.includes(draft);
  const hasAllFirewalls = firewalls.every((it) => found.has(it));
  const ruleset = await withRecord(draft, recordOf(found, hasAllFirewalls));
  return { ruleset, action: 'apply', warnings: [], errors: new Map() };
}

/** The files that differ between the firewalls describe each machine as it is now, so they are not restored. */
export async function rollbackProposal(
  target: SettingsRevision,
  message: string | undefined,
  { rollout, firewalls }: ProposalSources,
): Promise<Proposal> {
  const draft = { ...rulesetOf(target)!, id: randomUUID(), message };
  const action = `rollback to ${target.revision}`;
  const [recorded, found] = [await localFilesOf(draft), await rollout.includes(draft)];
  if (recorded !== null) {
    const ruleset = await withRecord(draft, renewed(recorded, found));
    return { ruleset, action, warnings: [], errors: editsSince(target.revision, recorded, found) };
  }
  const hasAllFirewalls = firewalls.every((it) => found.has(it));
  const ruleset = await withRecord(draft, recordOf(found, hasAllFirewalls));
  const paths = [...new Set([...found.values()].flat().map(({ path }) => path))].join(', ');
  const unrecorded = `Revision ${target.revision} has no record of rules.d, so these files are loaded as they are now: ${paths}`;
  return { ruleset, action, warnings: paths === '' ? [] : [unrecorded], errors: new Map() };
}

/** Of the ruleset itself, and of each file in rules.d. */
export async function differencesOf(
  confirmed: Ruleset | null,
  next: Ruleset,
  firewalls: readonly string[],
): Promise<TextDifference[]> {
  const [before, after] = [await textOf(confirmed), await textOf(next)];
  const [oldFiles, newFiles] = [await localFilesOf(confirmed), await localFilesOf(next)];
  const ofFiles = grouped(new Map(firewalls.map((it) => [it, it])), (firewall) =>
    fileDifferences(filesOn(firewall, oldFiles), filesOn(firewall, newFiles)),
  );
  return [
    ...(before === after ? [] : [{ section: 'rules', members: firewalls, before, after }]),
    ...ofFiles.map(([it, members]) => ({ ...it, members })),
  ];
}

/** Whether it may have a chain that the firewalls' own packets pass. */
export async function filtersOwnPackets(ruleset: Ruleset): Promise<boolean> {
  const { shared = [], own = [] } = (await localFilesOf(ruleset)) ?? {};
  const included = [...shared, ...own.flatMap(({ files }) => files)].map(({ text }) => text);
  return [await textOf(ruleset), ...included].some((it) => it === undefined || otherHook.test(it));
}

function fileDifferences(
  before: readonly LocalFile[],
  after: readonly LocalFile[],
): Omit<TextDifference, 'members'>[] {
  const changed = [
    ...after.filter((it) => !hasFile(before, it)),
    ...before.filter((it) => !hasFile(after, it)),
  ];
  return [...new Set(changed.map(({ path }) => path))].map((path) => ({
    section: `rules.d/${path}`,
    before: shownText(before, path),
    after: shownText(after, path),
  }));
}

function shownText(files: readonly LocalFile[], path: string): string {
  const file = files.find((it) => it.path === path);
  if (file === undefined) return '';
  const text = file.text ?? `# Too large to show. SHA-256: ${file.digest}...`;
  return text.endsWith('\n') ? text : `${text}\n`;
}

function editsSince(
  revision: number,
  recorded: LocalFiles,
  found: FirewallFiles,
): Map<string, string> {
  const errors = new Map<string, string>();
  for (const { firewall, files } of recorded.own) {
    const edited = files.filter((it) => !hasFile(found.get(firewall) ?? files, it));
    const paths = edited.map(({ path }) => `rules.d/${path}`).join(', ');
    if (edited.length > 0)
      errors.set(
        firewall,
        `the rollback does not undo the changes of ${paths} since revision ${revision}, because only this firewall's disk has that file. Edit it there, and run raftwall rules apply`,
      );
  }
  return errors;
}

async function withRecord(draft: Ruleset, { shared, own }: LocalFiles): Promise<Ruleset> {
  const bare = { ...draft, local: undefined };
  if (own.length === 0) return bare;
  const local = await packFiles(packedLengthMax - JSON.stringify(bare).length, (shorten) => {
    const all = shorten(shared);
    const withoutCopy = all.filter(({ text }) => text === undefined);
    return {
      shared: all.filter(({ text }) => text !== undefined),
      own: own.map((it) => ({ ...it, files: [...shorten(it.files), ...withoutCopy] })),
    };
  });
  return requireFit({ ...bare, local });
}

/** Its id and its name are not part of the limit. */
function requireFit(ruleset: Ruleset): Ruleset {
  const { data, local = '', origins = [] } = ruleset;
  if (data.length + local.length + JSON.stringify(origins).length <= packedLengthMax)
    return ruleset;
  throw tooLarge(ruleset.name, `${(packedLengthMax * 3) / 4} bytes after compression`);
}

function tooLarge(name: string, limit: string): RefusalError {
  return new RefusalError('invalid-rules', `${name} is larger than the limit of ${limit}`);
}
