import { type FlowFields, FlowRecord, type FlowTable } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { KernelView } from '../../base/ports.ts';
import { sameKey } from '../../replication/flows/flow-place.ts';
import { copyOfFlow } from '../../replication/flows/packed-flows.ts';
import { isEstablishedTcp } from '../../replication/kernel/entry-timeouts.ts';

export interface FlowSampleDependencies {
  readonly kernel: KernelView;
  readonly table: FlowTable;
  /** Whether the other firewalls should have this entry of this kernel by now. */
  readonly isReplicated: (entry: FlowFields) => boolean;
}

const newestMax = 8;
const olderMax = 16;
/** Steps of this size cover the table evenly, and never repeat. */
const goldenRatio = 0.618_033_988_749_895;
const slotsScannedMax = 4_096;
const transient = ConntrackStatus.dying | ConntrackStatus.natClash;

/** Chooses the flows that a proof checks. */
export class FlowSample {
  readonly #dependencies: FlowSampleDependencies;
  readonly #newest: FlowRecord[] = [];
  readonly #rows: FlowRecord[] = [];
  #position = 0;

  constructor(dependencies: FlowSampleDependencies) {
    this.#dependencies = dependencies;
  }

  get isFull(): boolean {
    return this.#newest.length >= newestMax;
  }

  /** @returns whether it was taken, in place of the oldest one if the sample is full */
  add(flow: FlowFields): boolean {
    if (!this.#isSession(flow)) return false;
    if (this.isFull) this.#newest.shift();
    this.#newest.push(copyOfFlow(flow));
    return true;
  }

  takeNewest(): FlowRecord[] {
    return this.#newest.splice(0);
  }

  /** Other rows of the table at each call, valid until the next one. */
  takeOlder(): FlowRecord[] {
    const { table } = this.#dependencies;
    const slots = new Set<number>();
    for (let step = 0; step < olderMax && slots.size < table.size; step += 1) {
      this.#position = (this.#position + goldenRatio) % 1;
      const first = Math.floor(this.#position * table.slotEnd);
      for (let scanned = 0; scanned < slotsScannedMax; scanned += 1) {
        const slot = (first + scanned) % table.slotEnd;
        if (!table.has(slot) || slots.has(slot)) continue;
        slots.add(slot);
        break;
      }
    }
    return [...slots].map((slot, at) => {
      this.#rows[at] ??= new FlowRecord();
      table.read(slot, this.#rows[at]);
      return this.#rows[at];
    });
  }

  /** Those that are still sessions in this kernel, as it has them now. */
  async read(flows: readonly FlowFields[]): Promise<FlowRecord[]> {
    const entries: FlowRecord[] = [];
    await this.#dependencies.kernel.lookup(flows, 'original', (at, entry) => {
      if (!sameKey(entry, flows[at]!) || !this.#isSession(entry)) return;
      const isSame = (it: FlowFields): boolean =>
        sameKey(it, entry) && it.protocol === entry.protocol && it.zone === entry.zone;
      if (!entries.some(isSame)) entries.push(copyOfFlow(entry));
    });
    return entries;
  }

  #isSession(flow: FlowFields): boolean {
    const isOpen = flow.protocol !== Protocol.tcp || isEstablishedTcp(flow);
    return isOpen && (flow.status & transient) === 0 && this.#dependencies.isReplicated(flow);
  }
}
