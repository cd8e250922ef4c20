import type { GroupContext } from '../group-context.ts';

/** The text that the log shows for a resync's reason. Other reasons are shown as they are. */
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
  ['paths', 'after a path check had a new result'],
  ['filter', 'after a filter change'],
  ['emptied', 'after the table was emptied'],
  ['deletes', 'after the active node kept deleted flows'],
  ['survey', 'for doctor'],
]);

/** A resync's result: how many flows it has created, updated and deleted on the side that it repairs. */
export interface ResyncCounts {
  readonly reason: string;
  readonly created: number;
  readonly updated: number;
  readonly deleted: number;
  readonly durationMs: number;
}

/** Counts a finished resync, and logs it unless it is routine. */
export function reportResync(
  context: Pick<GroupContext, 'counters' | 'events' | 'group' | 'logger'>,
  result: ResyncCounts,
): void {
  const { counters, logger, events, group } = context;
  const { reason, created, updated, deleted } = result;
  const details = { reason, created, updated, deleted, durationMs: Math.round(result.durationMs) };
  const repairs = created + updated + deleted;
  const changes = `${created} flows created, ${updated} updated, ${deleted} deleted`;
  const text = `Resync (${reasons.get(reason) ?? reason}): ${repairs > 0 ? changes : 'no differences'}`;
  counters.reconciles += 1;
  counters.reconcileRepairs += repairs;
  if (repairs > 0) logger.info(details, text);
  if (reason !== 'background') events.add('reconcile', text, { ...details, group });
}
