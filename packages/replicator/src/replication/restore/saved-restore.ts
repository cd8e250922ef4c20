import { FlowAttribute, FlowRecord, type FlowTable } from '@raftwall/flow-table';
import type { RestoreRecord } from '../../base/ports.ts';
import { WriteResult } from '../data-thread/messages/peer-message.ts';
import { RecordWriter } from '../data-thread/messages/record-list.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import type { GroupContext } from '../group-context.ts';
import { secondsAfter } from './outage.ts';
import type { RestoredGroup } from './restored-group.ts';

const pageRows = 250;

/** Writes the flows that this firewall has saved by itself to its kernel. They get their rows from the first resync as the active node. */
export async function writeSavedFlows(
  flows: FlowTable,
  outageSeconds: number,
  groups: readonly RestoredGroup[],
  { dataThread, selectors }: Pick<GroupContext, 'dataThread' | 'selectors'>,
): Promise<Pick<RestoreRecord, 'written' | 'ended'>> {
  const counts = { written: 0, ended: 0 };
  const page = new RecordWriter();
  const flow = new FlowRecord();
  const add = (slot: number): void => {
    flows.read(slot, flow);
    const parts = groups[selectors.indexOf(flow)]?.parts;
    if (!parts?.domain.contains(flow) || parts.revoked.has(flow)) return;
    flow.timeoutSeconds = secondsAfter(outageSeconds, flow, parts.applier.timeouts);
    if (flow.timeoutSeconds > 0) page.add(flow, Reason.missing);
    else counts.ended += 1;
  };
  // The kernel refuses a related flow before its master.
  for (const master of [0, FlowAttribute.master]) {
    for (let cursor = 0; cursor >= 0; ) {
      cursor = flows.forEachPage(cursor, pageRows, (slot) => {
        if ((flows.attributes(slot) & FlowAttribute.master) === master) add(slot);
      });
      if (page.count === 0) continue;
      const results = await dataThread.write(page, outageSeconds);
      counts.written += results.filter((it) => it === WriteResult.taken).length;
    }
  }
  return counts;
}
