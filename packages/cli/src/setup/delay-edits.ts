import {
  all,
  delayMarks,
  disabledMark,
  type Statement,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import type { SourceEditor } from './source-editor.ts';

/** Hands an instance's `preempt_delay` from keepalived to raftwalld. @returns Notes for the operator. */
export function handOverDelay(
  { name, preemptDelayMs, failbackDelay }: VrrpInstance,
  head: Statement,
  editor: SourceEditor,
): readonly string[] {
  const live = all(head.body, 'preempt_delay');
  const last = live.at(-1);
  if (last === undefined) {
    if (failbackDelay === undefined || failbackDelay.places.length > 0) return [];
    // Only the backup has the delay, and raftwalld may lack the permission to read that.
    const statement = `preempt_delay ${failbackDelay.ms / 1000}`;
    editor.insert(head, [disabledMark + statement + delayMarks.applied]);
    return [appliedNote(name, failbackDelay.ms)];
  }
  const isApplied = preemptDelayMs > 0 || Number(last.words[0]) === 0;
  for (const place of failbackDelay?.places ?? []) editor.removeLine(place);
  for (const it of live) {
    editor.disable(it, isApplied && it === last ? delayMarks.applied : delayMarks.ignored);
  }
  if (isApplied) return preemptDelayMs > 0 ? [appliedNote(name, preemptDelayMs)] : [];
  return [
    `keepalived ignores preempt_delay in ${name}, so raftwalld does too. It needs a valid number and state BACKUP, without nopreempt or vrrp_strict.`,
  ];
}

function appliedNote(name: string, delayMs: number): string {
  return `raftwalld takes over preempt_delay of ${name}: a failback waits ${delayMs / 1000} s, and a planned move does not. Keep the disabled line, because raftwalld reads it.`;
}
