import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import type { ChecksOptions } from '../../base/options.ts';
import { pause, until } from '../../base/tasks.ts';
import type { PeerCalls } from '../../cluster/calls/peer-calls.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { DifferenceList, decodeDifferences } from '../../replication/resync/difference-list.ts';
import { pageOfRows } from './table-comparison.ts';
import type { Differences, KernelResult, RowsPage, RowsRequest } from './topics.ts';
import { verifyKernel, verifyRepair, verifyRows } from './topics.ts';

export type VerificationAnswersOptions = Pick<
  ChecksOptions,
  'settleMs' | 'differencesMax' | 'answerMs'
>;

/** Proposes a flow or its delete again, if this node is active for it. */
interface TableRepair {
  made(flow: FlowFields): void;
  gone(flow: FlowFields): void;
  /** Call it after the last flow. */
  flush(): void;
}

export interface VerificationAnswersDependencies
  extends Pick<NodeContext, 'appliedIndex' | 'clock' | 'table'> {
  readonly calls: PeerCalls;
  /** Compares this kernel with the table. null while that is not possible. */
  readonly inspect: (namedMax: number) => Promise<DifferenceList | null>;
  /** Resyncs this kernel. */
  readonly repair: () => Promise<void>;
  readonly tableRepair: TableRepair;
}

/** Several members may be running `verify` at a time. */
const barriersMax = 16;

/** A member's side of `verify`. */
export class VerificationAnswers {
  readonly #options: VerificationAnswersOptions;
  readonly #dependencies: VerificationAnswersDependencies;
  /** By request, the newest last. */
  readonly #barriers = new Map<string, Pick<KernelResult, 'index' | 'ranges'>>();

  constructor(options: VerificationAnswersOptions, dependencies: VerificationAnswersDependencies) {
    const { calls } = dependencies;
    this.#options = options;
    this.#dependencies = dependencies;
    calls.serve(verifyKernel, ({ request, repair }) => this.#verifyKernel(request, repair));
    calls.serve(verifyRows, (request) => this.#listRows(request));
    calls.serve(verifyRepair, (differences) => this.#repairTables(differences));
  }

  /** All tables must be equal at this entry, so the digest is kept for the caller. */
  onBarrier(request: string, index: number): void {
    const { buffer, byteOffset, byteLength } = this.#dependencies.table.digest().ranges;
    this.#barriers.set(request, { index, ranges: new Uint8Array(buffer, byteOffset, byteLength) });
    const [oldest] = this.#barriers.keys();
    if (this.#barriers.size > barriersMax) this.#barriers.delete(oldest!);
  }

  async #verifyKernel(request: string, repair: boolean): Promise<KernelResult | undefined> {
    await this.#untilApplied(() => this.#barriers.has(request));
    const barrier = this.#barriers.get(request);
    if (barrier === undefined) return undefined;
    if (repair) await this.#dependencies.repair();
    return { ...barrier, ...differencesOf(await this.#inspect()) };
  }

  /** Under load, each dump finds other changes that are on their way. */
  async #inspect(): Promise<DifferenceList> {
    const { inspect, clock } = this.#dependencies;
    const { differencesMax, settleMs } = this.#options;
    const first = (await inspect(Number.POSITIVE_INFINITY)) ?? new DifferenceList(0);
    if (first.count === 0) return first;
    await pause(clock, settleMs);
    const second = (await inspect(Number.POSITIVE_INFINITY)) ?? first;
    return second.lasting(first, differencesMax);
  }

  async #listRows(request: RowsRequest): Promise<RowsPage | undefined> {
    const { table, appliedIndex, clock } = this.#dependencies;
    // A call to this member itself would otherwise walk the whole table in one turn of the event loop.
    await pause(clock, 0);
    if (!(await this.#untilApplied(() => appliedIndex() >= request.afterIndex))) return undefined;
    return { ...pageOfRows(table, request), index: appliedIndex() };
  }

  /** The table of a group's active node is right, also if another member was the reference. */
  #repairTables(differences: Uint8Array): true {
    const { table, tableRepair } = this.#dependencies;
    const row = new FlowRecord();
    for (const { flow } of decodeDifferences(differences)) {
      const slot = table.find(flow);
      if (slot < 0) tableRepair.gone(flow);
      else {
        table.read(slot, row);
        tableRepair.made(row);
      }
    }
    tableRepair.flush();
    return true;
  }

  #untilApplied(isApplied: () => boolean): Promise<boolean> {
    const timeoutMs = this.#options.answerMs;
    return until(this.#dependencies.clock, isApplied, { timeoutMs, lookMs: 5 });
  }
}

export function differencesOf(found: DifferenceList): Differences {
  const { missing, extra, different } = found;
  return { missing, extra, different, differences: found.encode() };
}
