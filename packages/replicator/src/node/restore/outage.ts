import type { RestoreStatus } from '../../operator/views/status.ts';
import type { LocalDisk, RestoreRecord } from '../../ports.ts';

/** The longest outage of all firewalls after which flows are restored. TCP gives up at about that time. */
export const restoreWithinSecondsDefault = 900;

/** The time since the node was last in sync, rounded up. */
export function outageSecondsOf({ stamp, wallMs }: LocalDisk): number {
  return Math.ceil((wallMs() - (stamp?.synced?.wallMs ?? 0)) / 1_000);
}

/** Why the stored flows must stay out of the kernel; null if they may go in. */
export function refusalOf(disk: LocalDisk, withinSeconds: number): RestoreStatus | null {
  const { stamp } = disk;
  if (withinSeconds === 0) return notRestored('off', 'kernel.restoreWithinSeconds is 0');
  if (!stamp?.synced) return notRestored('no-record', 'the time of the last sync is not on disk');
  const seconds = outageSecondsOf(disk);
  if (!disk.isClockReliable || disk.wallMs() < stamp.synced.wallMs)
    return notRestored(
      'clock',
      'the clock is behind or not set, so the outage has no known length',
    );
  if (seconds > withinSeconds) {
    const cause = `the last sync was ${seconds} s before, and kernel.restoreWithinSeconds is ${withinSeconds}`;
    return { ...notRestored('too-old', cause), outageSeconds: seconds };
  }
  if (disk.applied().index < stamp.applied.index)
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
