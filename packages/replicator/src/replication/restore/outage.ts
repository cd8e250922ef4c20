import type { FlowFields } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import type { LocalDisk, RestoreRecord } from '../../base/ports.ts';
import { stageOf } from '../flows/flow-progress.ts';
import type { EntryTimeouts } from '../kernel/entry-timeouts.ts';

/** The longest outage of all firewalls after which flows are restored. TCP gives up at about that time. */
export const restoreWithinSecondsDefault = 900;

/** Whether this firewall wrote its stored flows to the kernel when it booted. */
export interface RestoreStatus {
  readonly outcome:
    | 'running'
    | 'restored'
    | 'not-needed'
    | 'off'
    | 'too-old'
    | 'clock'
    | 'no-record'
    | 'failed';
  readonly flows: number;
  readonly outageSeconds: number | null;
  readonly description: string;
}

/** The two sources of a restore, by their times in the stamp: the stored table, and the flows that a lone MASTER has saved. */
export type Source = 'synced' | 'saved';

/** The time since the source was current, rounded up. */
export function outageSecondsOf({ stamp, wallMs }: LocalDisk, source: Source = 'synced'): number {
  return Math.ceil((wallMs() - (stamp?.[source]?.wallMs ?? 0)) / 1_000);
}

/** The time that a stored flow has left after the outage; 0 if it has closed or expired. A half-closed connection still carries data. */
export function secondsAfter(
  outageSeconds: number,
  flow: FlowFields,
  timeouts: EntryTimeouts,
): number {
  if (stageOf(flow) >= TcpState.lastAck) return 0;
  return Math.max(0, timeouts.storedSeconds(flow) - outageSeconds);
}

/** Why the source's flows must stay out of the kernel; null if they may go in. */
export function refusalOf(
  disk: LocalDisk,
  withinSeconds: number,
  source: Source,
): RestoreStatus | null {
  const { stamp } = disk;
  const last = stamp?.[source];
  if (withinSeconds === 0) return notRestored('off', 'kernel.restoreWithinSeconds is 0');
  if (!last) return notRestored('no-record', 'the time of the last sync is not on disk');
  const seconds = outageSecondsOf(disk, source);
  if (!disk.isClockReliable || disk.wallMs() < last.wallMs)
    return notRestored(
      'clock',
      'the clock is behind or not set, so the outage has no known length',
    );
  if (seconds > withinSeconds) {
    const cause = `the last sync was ${seconds} s before, and kernel.restoreWithinSeconds is ${withinSeconds}`;
    return { ...notRestored('too-old', cause), outageSeconds: seconds };
  }
  if (source === 'synced' && disk.applied().index < stamp.applied.index)
    return notRestored('failed', 'the stored table is incomplete');
  return null;
}

export function notRestored(outcome: RestoreStatus['outcome'], cause: string): RestoreStatus {
  return {
    outcome,
    flows: 0,
    outageSeconds: null,
    description: `No flows were restored: ${cause}.`,
  };
}

export function restored({ written: flows, ended, outageSeconds }: RestoreRecord): RestoreStatus {
  const count = flows === 1 ? '1 flow was' : `${flows} flows were`;
  const rest = ended === 0 ? '' : ` ${ended} had closed or expired.`;
  const description = `${count} restored from disk after an outage of ${outageSeconds} s.${rest}`;
  return { outcome: 'restored', flows, outageSeconds, description };
}
