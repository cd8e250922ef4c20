import type { ExpectationFields, FlowFields, FlowTable } from '@raftwall/flow-table';
import type { GroupSelectors } from './flows/group-selectors.ts';
import type { TrafficGroup } from './group.ts';
import type { ReplicatorCounters } from './metrics.ts';
import { type KernelEventCursor, KernelEventKind, type KernelHandlers } from './ports.ts';
import type { ProofParts } from './proof-parts.ts';
import type { AsymmetryProbe } from './traffic/asymmetry-probe.ts';

export interface EventDispatchDependencies extends ProofParts {
  readonly groups: readonly TrafficGroup[];
  readonly selectors: GroupSelectors;
  readonly table: FlowTable;
  readonly counters: ReplicatorCounters;
  readonly asymmetry: Pick<AsymmetryProbe, 'onEvent'>;
}

/** Gives each event of the one kernel to the traffic group of its flow (rule A6). */
export class EventDispatch implements KernelHandlers {
  readonly #dependencies: EventDispatchDependencies;
  #isFlushDue = false;

  constructor(dependencies: EventDispatchDependencies) {
    this.#dependencies = dependencies;
  }

  readonly onEvents = (events: KernelEventCursor): void => {
    const { groups, selectors, counters, asymmetry, synthetic } = this.#dependencies;
    while (events.next()) {
      const { kind, entry, portId } = events;
      if (portId !== 0 && synthetic.takeEvent(entry)) continue;
      this.#count(kind);
      const group = groups[selectors.indexOf(entry)];
      if (group === undefined) counters.outsideGroups += 1;
      else group.parts.kernelEvents.handle(kind, entry, portId);
      if (kind !== KernelEventKind.destroy) this.#sample(entry, portId, group);
      if (portId !== 0) continue;
      asymmetry.onEvent(kind, entry);
      group?.parts.carried.onEvent(kind, entry);
    }
    if (!this.#isFlushDue) queueMicrotask(this.#flush);
    this.#isFlushDue = true;
  };

  /** Behind all batches of a turn, which make one round of the log. */
  readonly #flush = (): void => {
    this.#isFlushDue = false;
    for (const { parts } of this.#dependencies.groups) parts.kernelEvents.flush();
  };

  readonly onExpectation = (kind: number, expectation: ExpectationFields): void => {
    const { groups, selectors, table, counters } = this.#dependencies;
    const group = groups[selectors.indexOfKey(table, expectation.master)];
    if (group === undefined) counters.outsideGroups += 1;
    else group.parts.kernelEvents.handleExpectation(kind, expectation);
  };

  readonly onMalformed = (messages: number): void => {
    this.#dependencies.counters.malformedMessages += messages;
  };

  readonly onOverrun = (times: number): void => {
    this.#dependencies.counters.overruns += times;
    for (const group of this.#dependencies.groups) group.onOverrun();
  };

  #sample(entry: FlowFields, portId: number, group: TrafficGroup | undefined): void {
    const { prover, answers } = this.#dependencies;
    if (portId === 0 || group?.isActive) prover.onEvent(entry);
    else answers.onForeignChange(entry);
  }

  #count(kind: number): void {
    const { events } = this.#dependencies.counters;
    if (kind === KernelEventKind.new) events.new += 1;
    else if (kind === KernelEventKind.update) events.update += 1;
    else events.destroy += 1;
  }
}
