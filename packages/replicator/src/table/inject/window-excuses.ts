import { FlowRecord, type FlowTable } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { SlotFlag } from '../../flows/local-flag.ts';
import type { Clock } from '../../ports.ts';
import type { Applier } from './applier.ts';

/** Rows looked at in one turn of the loop. */
const rowsPerTurn = 1_000;

/**
 * The TCP windows that a kernel has seen stand still when it is no longer the truth. When packets come again, after the address or
 * while VRRP is split, it would take them for INVALID, since they acknowledge what it has not seen. Its own entries are excused from
 * the check, as injected ones are from the beginning. That names no state and no life, so that it is right also while packets of the
 * flow are on their way through both firewalls (rule K10, docs/internals/windows.md).
 */
export async function excuseWindows(
  table: FlowTable,
  applier: Applier,
  clock: Clock,
): Promise<void> {
  const flow = new FlowRecord();
  const followsOthers = (): boolean => applier.mode === 'standby' || applier.mode === 'addOnly';
  for (let cursor = 0; cursor >= 0 && followsOthers(); ) {
    cursor = table.forEachPage(cursor, rowsPerTurn, (slot) => {
      const flags = table.localFlags(slot);
      if ((flags & SlotFlag.inKernel) === 0 || flags & SlotFlag.windowsExcused) return;
      table.read(slot, flow);
      if (flow.protocol === Protocol.tcp) applier.excuseWindows(flow);
    });
    await new Promise<void>((resolve) => clock.setTimer(0, resolve));
  }
}
