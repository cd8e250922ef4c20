import {
  FLOW_KEY_BYTES_MAX,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';
import { AF_INET, AF_INET6 } from '@raftwall/netlink/constants';
import { RefusalError } from '../../base/errors.ts';
import type { KernelView } from '../../base/ports.ts';
import { copyOfFlow } from '../../replication/flows/packed-flows.ts';

export type FlowTest = (flow: FlowFields) => boolean;

/** The entries of one bucket, on average. */
const bucketFlows = 200;
const dumpsMax = 3;
const positions = 2 ** 32;
const probe = new FlowKeyProbe();

/** A flow has the same position in every snapshot of this process. */
export function positionOf(flow: FlowFields): number {
  return probe.set(flow).hash >>> 0;
}

/** Some entries of one dump. They are packed, in under 100 bytes each, into buckets that follow the order of `positionOf`. */
export class KernelSnapshot {
  size = 0;
  readonly #buckets: (OperationWriter | undefined)[];

  private constructor(expectedFlows: number) {
    this.#buckets = Array.from({ length: 1 + Math.floor(expectedFlows / bucketFlows) });
  }

  /**
   * @param key of the only flow that is wanted, which saves the dump
   * @throws {RefusalError} If the kernel gives no complete dump.
   */
  static async take(kernel: KernelView, isWanted: FlowTest, key?: string): Promise<KernelSnapshot> {
    for (let dumps = 0; dumps < dumpsMax; dumps += 1) {
      const snapshot = new KernelSnapshot(key === undefined ? kernel.count() : 1);
      const isWhole = await readKernel(kernel, key, (entry) => {
        if (isWanted(entry)) snapshot.#add(entry);
      });
      if (isWhole) return snapshot;
    }
    throw new RefusalError(
      'not-ready',
      `the kernel has interrupted ${dumpsMax} dumps of its table`,
    );
  }

  /** Copies of the wanted flows of each bucket, from the one that has this position. */
  *buckets(isWanted: FlowTest = () => true, position = 0): Generator<FlowRecord[]> {
    for (let at = this.#bucketOf(position); at < this.#buckets.length; at += 1) {
      const bucket = this.#buckets[at];
      if (bucket === undefined) continue;
      const flows: FlowRecord[] = [];
      for (const reader = new OperationReader(bucket.view()); reader.next(); ) {
        if (isWanted(reader.fields)) flows.push(copyOfFlow(reader.fields));
      }
      yield flows;
    }
  }

  #add(entry: FlowFields): void {
    const at = this.#bucketOf(positionOf(entry));
    this.#buckets[at] ??= new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
    this.#buckets[at].create(entry);
    this.size += 1;
  }

  #bucketOf(position: number): number {
    return Math.floor((position / positions) * this.#buckets.length);
  }
}

/** @returns whether no entry was missed */
async function readKernel(
  kernel: KernelView,
  key: string | undefined,
  visit: (entry: FlowFields) => void,
): Promise<boolean> {
  if (key !== undefined) {
    await kernel.lookup(flowsOfKey(key), 'original', (_, entry) => visit(entry));
    return true;
  }
  const { interrupted } = await kernel.dump((page) => {
    while (page.next()) visit(page.entry);
  });
  return !interrupted;
}

/** The flow with these hex digits as its key, or none if they are malformed. */
function flowsOfKey(key: string): FlowRecord[] {
  const bytes = Buffer.alloc(FLOW_KEY_BYTES_MAX);
  bytes.write(key, 'hex');
  const flow = new FlowRecord();
  probe.read(new DataView(bytes.buffer, bytes.byteOffset), 0).unpack(flow);
  const hasFamily = flow.family === AF_INET || flow.family === AF_INET6;
  return hasFamily && key.length === 8 * probe.length ? [flow] : [];
}
