import type { ExpectationFields, FlowFields, FlowTable } from '@raftwall/flow-table';
import { countBy, type ReplicatorCounters } from '../../base/metrics.ts';
import { KernelEventKind } from '../../base/ports.ts';
import type { ProofParts } from '../../health/proof/parts.ts';
import type { AsymmetryProbe } from '../../health/traffic/asymmetry-probe.ts';
import {
  type DataCounts,
  DataEvent,
  type DataEvents,
  portIdFactor,
  releaseReasons,
} from '../../replication/data-thread/messages/channel.ts';
import { RecordReader } from '../../replication/data-thread/messages/record-list.ts';
import type { GroupSelectors } from '../../replication/flows/group-selectors.ts';
import type { UnprotectedFlows } from '../../replication/sync-mode/unprotected-flows.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';

export interface EventDispatchDependencies extends ProofParts {
  readonly groups: readonly TrafficGroup[];
  readonly selectors: GroupSelectors;
  readonly table: FlowTable;
  readonly counters: ReplicatorCounters;
  readonly asymmetry: Pick<AsymmetryProbe, 'onEvent'>;
  readonly sync: UnprotectedFlows;
}

/** Gives each event of the data thread to the traffic group of its flow. */
export class EventDispatch {
  readonly #dependencies: EventDispatchDependencies;
  readonly #reader = new RecordReader();
  #isFlushDue = false;

  constructor(dependencies: EventDispatchDependencies) {
    this.#dependencies = dependencies;
  }

  onEvents({ records, counts, isUrgent, isRelaxed }: DataEvents): void {
    const { groups, selectors, sync } = this.#dependencies;
    const reader = this.#reader.reset(records);
    this.#add(counts);
    while (reader.next()) {
      const { tag, value, flow } = reader;
      const kind = tag & (portIdFactor - 1);
      if (kind <= DataEvent.destroy)
        this.#onKernelEvent(kind, flow, (tag - kind) / portIdFactor, value);
      else if (kind >= DataEvent.expected) this.#onExpectation(kind, reader.expectation);
      else if (kind === DataEvent.unprotected) sync.count(flow, releaseReasons[value]!);
      else groups[selectors.indexOf(flow)]?.parts.kernelEvents.handleRecord(kind, flow, value);
    }
    if (isUrgent) for (const { parts } of groups) parts.capture.window.hurry();
    if (this.#isFlushDue || reader.count === 0) return;
    if (isRelaxed) for (const { parts } of groups) parts.capture.window.advanceRareCommit();
    this.#isFlushDue = true;
    queueMicrotask(this.#flush);
  }

  onOverrun(times: number): void {
    this.#dependencies.counters.overruns += times;
    for (const group of this.#dependencies.groups) group.onOverrun();
  }

  /** After all batches of a turn, which make one round of the log. */
  readonly #flush = (): void => {
    this.#isFlushDue = false;
    for (const { parts } of this.#dependencies.groups) parts.capture.flushEvents();
  };

  #onKernelEvent(kind: number, entry: FlowFields, portId: number, value: number): void {
    const { groups, selectors, counters, asymmetry, synthetic } = this.#dependencies;
    if (portId !== 0 && synthetic.takeEvent(entry)) return;
    this.#count(kind);
    const group = groups[selectors.indexOf(entry)];
    if (group === undefined) counters.outsideGroups += 1;
    else group.parts.kernelEvents.handle(kind, entry, portId, value);
    if (kind !== KernelEventKind.destroy) this.#sample(entry, portId, group);
    if (portId !== 0) return;
    asymmetry.onEvent(kind, entry);
    group?.parts.carried.onEvent(kind, entry);
  }

  #onExpectation(event: number, expectation: ExpectationFields): void {
    const { groups, selectors, table, counters } = this.#dependencies;
    const group = groups[selectors.indexOfKey(table, expectation.master)];
    const kind = event === DataEvent.expected ? KernelEventKind.new : KernelEventKind.destroy;
    group?.parts.expectations.noteEvent(expectation);
    if (group === undefined) counters.outsideGroups += 1;
    else group.parts.kernelEvents.handleExpectation(kind, expectation);
  }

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

  #add({ clashes, failedSends, attributesRefused, mergedEvents, ...counts }: DataCounts): void {
    const { counters } = this.#dependencies;
    for (const name of Object.keys(counts) as (keyof typeof counts)[])
      counters[name] += counts[name];
    counters.events.update += mergedEvents;
    for (const name of attributesRefused) countBy(counters.attributesRefused, name);
    if (clashes > 0) countBy(counters.relayConflicts, 'reply', clashes);
    if (failedSends > 0) countBy(counters.kernelFailures, 'send', failedSends);
  }
}
