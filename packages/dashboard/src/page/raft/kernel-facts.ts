import type { NodeStatus } from '@raftwall/admin-api/client';
import { countText, latencyText } from '../common/format.ts';

/** A name and what there is to say of it. */
export interface Note {
  readonly name: string;
  readonly text: string;
}

/** How the kernel of the node is fed; a witness has none. */
export function kernelNotes({ kernel, witness }: NodeStatus): Note[] {
  if (witness) return [];
  const failures = Object.entries(kernel.failuresByErrno);
  return [
    { name: 'Last resync', text: comparisonText(kernel) },
    { name: 'Commands waiting', text: countText(kernel.queued) },
    { name: 'Events lost', text: `${countText(kernel.overruns)} overruns` },
    {
      name: 'Refused by the kernel',
      text: failures.map(([errno, count]) => `${countText(count)} ${errno}`).join(', ') || 'none',
    },
  ];
}

function comparisonText({ reconcileProgress: running, lastReconcile: last }: NodeStatus['kernel']) {
  if (running !== null) {
    const [done, all] = [
      running.entries + running.rows,
      running.entriesExpected + running.rowsExpected,
    ];
    return `running, ${Math.min(100, Math.floor((100 * done) / Math.max(1, all)))} % (${reasonText(running.reason)})`;
  }
  if (last === null) return 'none yet';
  const { reason, created, updated, deleted, durationMs } = last;
  const repairs = Object.entries({ created, updated, deleted })
    .filter(([, flows]) => flows > 0)
    .map(([what, flows]) => `${countText(flows)} ${what}`);
  return `${repairs.join(', ') || 'no differences'} (${latencyText(durationMs)}, ${reasonText(reason)})`;
}

const REASONS: ReadonlyMap<string, string> = new Map([
  ['start', 'after startup'],
  ['activation', 'after becoming active'],
  ['demotion', 'after becoming standby'],
  ['no longer master', 'after becoming standby'],
  ['overrun', 'after lost events'],
  ['background', 'periodic'],
]);

function reasonText(reason: string): string {
  return REASONS.get(reason) ?? reason;
}
