import type { FlowTable } from '@raftwall/flow-table';

/** What this node alone knows of a row of the table: bits beside the row, in no log, digest or checkpoint. */
export const SlotFlag = {
  /** This kernel has the flow. */
  inKernel: 1 << 0,
  /** This process saw the flow in this kernel: only then may its absence mean its end (rule K9). */
  seenInKernel: 1 << 1,
  /** This kernel destroyed the flow while the node did not capture: it is not created again at promotion (rule K8). */
  destroyedHere: 1 << 2,
  /** This kernel destroyed it with an address, or may have: that is no end, and the next promotion brings it back (rule K6). */
  needsRestore: 1 << 3,
  /** Its key waits in the applier's queue. */
  queued: 1 << 4,
  /** The running dump has shown it. */
  dumped: 1 << 5,
  /** The dump before did not show it. */
  missedOnce: 1 << 6,
  /** This active node has extended the idle flow's timeout, and has seen no packet of it since. */
  keptIdle: 1 << 7,
  /** Packets have made the entry here, so it checks TCP windows. */
  checksWindows: 1 << 8,
} as const;

export function changeFlags(table: FlowTable, slot: number, set: number, clear = 0): void {
  table.setLocalFlags(slot, (table.localFlags(slot) & ~clear) | set);
}
