/** The reasons that are not plain words themselves. */
const reasons: ReadonlyMap<string, string> = new Map([
  ['start', 'after startup'],
  ['activation', 'after becoming active'],
  ['promotion', 'before becoming active'],
  ['demotion', 'after becoming standby'],
  ['no longer master', 'after becoming standby'],
  ['overrun', 'after lost events'],
  ['background', 'periodic'],
  ['cleaning', 'to remove stale flows'],
  ['room', 'the kernel has capacity again'],
  ['addresses', 'after an address change'],
  ['filter', 'after a filter change'],
  ['emptied', 'after the table was emptied'],
  ['survey', 'for doctor'],
]);

interface Outcome {
  readonly reason: string;
  readonly created: number;
  readonly updated: number;
  readonly deleted: number;
}

/** A finished resync, for the log and the events. */
export function resyncText({ reason, created, updated, deleted }: Outcome): string {
  const changes =
    created + updated + deleted === 0
      ? 'no differences'
      : `${created} flows created, ${updated} updated, ${deleted} deleted`;
  return `Resync (${reasons.get(reason) ?? reason}): ${changes}`;
}
