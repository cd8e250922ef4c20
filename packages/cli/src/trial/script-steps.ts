import { existsSync, realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { listText } from '@raftwall/admin-api/client';
import { readKeepalivedSource, visible } from '@raftwall/keepalived/conf';
import { diffArrays } from 'diff';
import { hasExternalCache } from '../setup/conntrackd.ts';
import type { FileChange } from '../setup/file-changes.ts';
import { explained } from '../setup/plan.ts';
import {
  type CodeLine,
  callRecordFile,
  codeLines,
  type RecordedFile,
  readCallRecord,
  textOf,
} from '../setup/scripts/call-record.ts';
import { isCall } from '../setup/scripts/effects.ts';
import { hooksOf } from '../setup/scripts/hooks.ts';
import { usesKeepalived } from '../setup/startup.ts';
import type { Step } from '../setup/steps.ts';
import type { Member } from './member.ts';

type Contents = ReadonlyMap<string, Buffer>;

/**
 * The steps of `trial abort` that make the site's scripts call conntrackd again. The operator has removed the calls, and puts them back.
 * @param changes the abort's own changes of keepalived's files
 */
export async function scriptSteps(
  member: Member,
  changes: readonly FileChange[],
  startsConntrackd: boolean,
): Promise<readonly Step[]> {
  const contents = new Map(changes.map(({ path, after }) => [path, after]));
  const recorded = readCallRecord(member.machine);
  const texts = recorded.flatMap((it) => putBackText(it, contents) ?? []);
  if (texts.length === 0 && startsConntrackd) texts.push(...(await commitTexts(member, contents)));
  if (texts.length > 0) return [...new Set(texts)].map((text) => ({ text, run: null }));
  const file = callRecordFile(member.machine);
  return recorded.length === 0 ? [] : [{ text: `Delete ${file}`, run: () => rm(file) }];
}

function putBackText(file: RecordedFile, contents: Contents): string | null {
  const { path } = file;
  const restored = existsSync(path) ? contents.get(realpathSync(path)) : undefined;
  const missing = missingLines(file, codeLines(restored?.toString() ?? textOf(path)));
  if (missing.length === 0) return null;
  return [
    `Put these lines back into ${path} now, and reload keepalived. Without them, a failover may lose sessions.`,
    ...missing.map(({ number, text }) => `line ${number}: ${visible(text.replaceAll('\t', ' '))}`),
  ].join('\n       ');
}

/** The removed calls, with the conditions and variables that were removed with them. */
function missingLines({ lines }: RecordedFile, present: readonly CodeLine[]): readonly CodeLine[] {
  const comparator = (left: CodeLine, right: CodeLine): boolean => left.text === right.text;
  const calls = new Set<CodeLine>(lines.filter((it) => it.isCall));
  const removed = diffArrays<CodeLine>([...lines], [...present], { comparator })
    .filter((it) => it.removed)
    .map(({ value }) => value);
  if (!removed.flat().some((it) => calls.has(it))) return [];
  const isNeeded = (it: CodeLine): boolean => calls.has(it) || /conntrack/i.test(it.text);
  return removed.filter((block) => block.some(isNeeded)).flat();
}

/** There is no record if the calls were removed before raftwall saw them, or for release 0.4.0. */
async function commitTexts(
  { config, machine }: Member,
  contents: Contents,
): Promise<readonly string[]> {
  const { keepalivedFile, keepalivedId, conntrackdFile } = machine;
  if (!usesKeepalived(config) || !(await hasExternalCache(conntrackdFile))) return [];
  const source = explained(() => readKeepalivedSource(keepalivedFile, keepalivedId, contents));
  const hooks = (await hooksOf(source, machine)).filter((it) =>
    /^notify(_master)?$|fifo_script$/.test(it.statement.keyword),
  );
  if (hooks.some(({ effects }) => effects.some(isCall))) return [];
  const places = listText([...new Set(hooks.map(({ program }) => program))], 'or');
  return [
    "No notify script was found that commits conntrackd's cache, so a failover would lose the sessions. " +
      `Call conntrackd's primary-backup.sh from ${places || keepalivedFile} now: with \`primary\` as MASTER, \`backup\` as BACKUP, and \`fault\` in FAULT.`,
  ];
}
