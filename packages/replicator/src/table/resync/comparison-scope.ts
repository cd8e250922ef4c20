import { type DigestSummary, type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import type { Domain } from '../../flows/domain.ts';
import type { KeyMemory } from '../../flows/key-memory.ts';
import { SlotFlag } from '../../flows/local-flag.ts';
import { isClosedTcp } from '../../flows/tcp-tracking.ts';
import type { ReconcilerOptions } from '../../options.ts';
import type { Clock, NodeKernel } from '../../ports.ts';
import type { DeadlineMemory } from './deadline-memory.ts';
import type { CheckPlan, EntryCheckDependencies } from './entry-check.ts';

/** What a comparison needs of the replicated table. */
export interface ComparedTable {
  readonly size: number;
  find(flow: FlowFields): number;
  findProbe(key: FlowKeyProbe): number;
  readProbe(slot: number, into: FlowKeyProbe): FlowKeyProbe;
  nowMs(): number;
  read(slot: number, into: FlowFields, nowMs: number): void;
  localFlags(slot: number): number;
  setLocalFlags(slot: number, flags: number): void;
  /** Log index of the last change of the row. */
  localIndex(slot: number): number;
  /** Visits rows from `cursor` on, about `limit` of them; returns where to go on, or -1 at the end. */
  forEachPage(cursor: number, limit: number, visit: (slot: number) => void): number;
  digest(): DigestSummary;
}

/** Sees every entry of the dump that a comparison reads. */
export interface DumpObserver {
  /** @param isInTable Whether the flow is of the comparison's group, passes the filter, and has a row. */
  onEntry(entry: FlowFields, isInTable: boolean): void;
  /** Called only if the comparison has seen the whole kernel. */
  onEnd(): void;
}

export interface ComparisonPlan extends CheckPlan {
  /** Log index of the table when the comparison begins. */
  readonly startIndex: number;
  readonly observer: DumpObserver | null;
}

export type ComparisonOptions = Pick<ReconcilerOptions, 'deletesMax' | 'sliceMs'>;

export interface ComparisonDependencies extends EntryCheckDependencies {
  readonly kernel: NodeKernel;
  readonly table: ComparedTable;
  readonly domain: Domain;
  readonly clock: Clock;
  readonly appliedIndex: () => number;
  /** Flows of which an event came since the dump began. */
  readonly touched: KeyMemory;
  readonly deadlines: DeadlineMemory;
  /** Whether what is found means nothing any more. */
  readonly isOver: () => boolean;
  /** Whether what the table lacks may leave this kernel (rule K10). */
  readonly mayClean: () => boolean;
}

/** A dump takes time, and flows change meanwhile. This says for which of them the dump proves nothing. */
export class ComparisonScope {
  readonly #plan: ComparisonPlan;
  readonly #dependencies: ComparisonDependencies;
  readonly #probe = new FlowKeyProbe();

  constructor(plan: ComparisonPlan, dependencies: ComparisonDependencies) {
    this.#plan = plan;
    this.#dependencies = dependencies;
  }

  /** Whether something newer than the dump is known of the row. */
  isFresh(slot: number): boolean {
    const { table, touched } = this.#dependencies;
    if (this.isRowNewer(slot)) return true;
    return !touched.isEmpty && touched.has(table.readProbe(slot, this.#probe));
  }

  isRowNewer(slot: number): boolean {
    const { table } = this.#dependencies;
    if (table.localIndex(slot) > this.#plan.startIndex) return true;
    return (table.localFlags(slot) & (SlotFlag.queued | SlotFlag.injectedSince)) !== 0;
  }

  /** Each kernel that forwards a closed connection's packets expires it at its own time, which is no difference. */
  hasEnded(flow: FlowFields): boolean {
    return this.#plan.truth === 'none' && this.#plan.isShared && isClosedTcp(flow);
  }
}
