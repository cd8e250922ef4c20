import {
  all,
  asWritten,
  delayMarks,
  disabledMark,
  type Statement,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import { siteLines } from './inline-lines.ts';
import type { SourceEditor } from './source-editor.ts';

/** Brings the comments with which earlier releases disabled `preempt_delay` up to date. @returns Notes for the operator. */
export function updateDelay(
  instance: VrrpInstance,
  head: Statement,
  editor: SourceEditor,
): readonly string[] {
  const { name, preemptDelayMs, failbackDelay } = instance;
  const last = all(head.body, 'preempt_delay').at(-1);
  if (last === undefined) {
    if (failbackDelay === undefined || failbackDelay.places.length > 0) return [];
    // Only the backup has the delay, and raftwalld may lack the permission to read that.
    const statement = `preempt_delay ${failbackDelay.ms / 1000}`;
    editor.append(head, disabledMark + statement + delayMarks.applied);
    return [appliedNote(name, failbackDelay.ms)];
  }
  const written = all(siteLines(head.body), 'preempt_delay').at(-1);
  if (written === undefined) return [];
  for (const place of failbackDelay?.places ?? []) editor.removeLine(place);
  if (preemptDelayMs > 0) return [appliedNote(name, preemptDelayMs)];
  if (asWritten(instance).preemptDelayMs > 0 || Number(last.words[0]) === 0) return [];
  return [
    `keepalived ignores preempt_delay in ${name}, so raftwalld does too. It needs a valid number and state BACKUP, without nopreempt or vrrp_strict.`,
  ];
}

function appliedNote(name: string, delayMs: number): string {
  return `raftwalld takes over preempt_delay of ${name}: a failback waits ${delayMs / 1000} s, and a planned move does not.`;
}
