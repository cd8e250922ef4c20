// keepalived's `preempt_delay` would also delay planned moves. So raftwall's file overrides it, and raftwalld applies it.
// Releases up to 0.5.0 turned the line into a comment, which raftwalld reads too.
import type { Drafts, Line } from './files.ts';
import { asWritten, type FailbackDelay, type VrrpInstance } from './instance.ts';
import { isOwnFile } from './own-files.ts';
import { KeepalivedConfError } from './remarks.ts';
import { delayMarks, disabledMark, firstBackupsOf, hasEarlierSetup } from './setup-traces.ts';
import { all, type Statement } from './statements.ts';
import type { Values } from './values.ts';
import { withoutComment } from './words.ts';

/** One version of a configuration. */
interface Reading {
  readonly file: string;
  readonly files: readonly string[];
  readonly written: readonly Line[];
  readonly top: readonly Statement[];
  readonly conf: { readonly instances: readonly VrrpInstance[] };
}

/** Reads other versions of the same configuration. */
interface Versions {
  rewritten(rewrite: (line: string) => string): Reading;
  withContents(contents: Drafts): Reading;
}

/** A `preempt_delay` statement. */
interface DelayLine {
  readonly statement: Statement;
  /** Its whole line in the file. */
  readonly text: string;
  /** The delay that keepalived gives its instance. */
  readonly effectiveMs: number;
}

const markForm = new RegExp(`^\\s*${disabledMark.replaceAll(' ', '\\s*')}(?=.*preempt)`);

/** The instances of `present`, each with its `failbackDelay` if it has one. */
export function withFailbackDelays(
  present: Reading,
  versions: Versions,
  values: Values,
): readonly VrrpInstance[] {
  const hasMarks = present.written.some(({ text }) => markForm.test(text));
  const enabled = hasMarks ? versions.rewritten((line) => line.replace(markForm, '')) : null;
  const original = originalOf(present, versions);
  return present.conf.instances.map((instance) => {
    const disabled = delayLinesOf(enabled, instance).filter(({ text }) => markForm.test(text));
    const places = disabled.map(({ statement: { file, line } }) => ({ file, line }));
    const inForce = delayLinesOf(present, instance).at(-1)?.statement;
    if (inForce !== undefined && isOwnFile(inForce.file)) {
      return { ...instance, failbackDelay: { ms: asWritten(instance).preemptDelayMs, places } };
    }
    const [last, former] = [disabled.at(-1), delayLinesOf(original, instance).at(-1)];
    const ms = last === undefined ? deletedMs(former) : disabledMs(last, former, values);
    if (last === undefined && ms === 0) return instance;
    const isLeftToKeepalived = instance.nopreempt || inForce !== undefined;
    const failbackDelay: FailbackDelay = { ms: isLeftToKeepalived ? 0 : ms, places };
    return { ...instance, failbackDelay };
  });
}

function disabledMs(line: DelayLine, former: DelayLine | undefined, values: Values): number {
  const isApplied = line.text.includes(delayMarks.applied.trim());
  if (!isApplied && line.text.includes(delayMarks.ignored.trim())) return 0;
  // Up to 0.4.0, only the backup shows a former `state MASTER`. A line that was edited since then is meant to count.
  if (!isApplied && former?.effectiveMs === 0 && former.statement.text === line.statement.text) {
    return 0;
  }
  const seconds = values.number('preempt_delay', line.statement) ?? 0;
  return isApplied ? Math.round(1000 * seconds) : line.effectiveMs;
}

/** Releases up to 0.4.0 deleted a statement that shared its line with a brace. */
function deletedMs(former: DelayLine | undefined): number {
  if (former === undefined) return 0;
  const withoutParameters = withoutComment(former.text).replace(/\$\{[^}]*\}/g, '');
  return /[{}]/.test(withoutParameters) ? former.effectiveMs : 0;
}

function delayLinesOf(reading: Reading | null, { name }: VrrpInstance): readonly DelayLine[] {
  if (reading === null) return [];
  const head = all(reading.top, 'vrrp_instance').find(({ words }) => words[0] === name);
  const effectiveMs = reading.conf.instances.find((it) => it.name === name)?.preemptDelayMs ?? 0;
  return all(head?.body ?? [], 'preempt_delay').map((statement) => {
    const { file, line } = statement;
    const text = reading.written.find((it) => it.line === line && it.file === file)?.text ?? '';
    return { statement, text, effectiveMs };
  });
}

/** The configuration before the setup. Null if it had no delay, or if the backups are outdated or cannot be read. */
function originalOf({ file, files }: Reading, versions: Versions): Reading | null {
  try {
    const backups = firstBackupsOf(file, files);
    const hasDelay = [...backups.values()].some((it) => it.includes('preempt_delay'));
    return hasDelay && !hasEarlierSetup(file) ? versions.withContents(backups) : null;
  } catch (error) {
    const isFileError = error instanceof Error && 'syscall' in error;
    if (isFileError || error instanceof KeepalivedConfError) return null;
    throw error;
  }
}
