import { FlowRecord, FlowTable, OperationReader, OperationWriter } from '@raftwall/flow-table';
import { type Bound, cpuNs } from './reference.ts';
import { fillSample } from './sample-flows.ts';

/** Work whose cost is watched. */
export interface Workload {
  readonly bound: Bound;
  /** CPU nanoseconds of one item. */
  readonly run: () => number;
}

type Make = () => Workload;

const batch = 1000;
const codecRounds = 200;
const tableItems = 50_000;
const spread = 7919;

type Verb = 'create' | 'update' | 'touch' | 'delete';

/** Operations on flows `from` to `to - 1` of `flows`, spread over the table. */
function blobs(verb: Verb, from: number, to: number, flows: number): readonly Uint8Array[] {
  const writer = new OperationWriter();
  const flow = new FlowRecord();
  const list: Uint8Array[] = [];
  for (let start = from; start < to; start += batch) {
    writer.reset();
    for (let number = start; number < start + batch; number += 1) {
      fillSample((number * spread) % flows, flow);
      writer[verb](flow);
    }
    list.push(writer.finish());
  }
  return list;
}

function perItem(items: number, work: () => void): () => number {
  return () => {
    const begin = cpuNs();
    work();
    return (cpuNs() - begin) / items;
  };
}

function tableOf(flows: number): FlowTable {
  const table = new FlowTable({}, { nowMs: () => performance.now() });
  for (const blob of blobs('create', 0, flows, flows)) table.apply(blob);
  return table;
}

/** Operations on at most 50,000 of the flows, spread over the table; each run leaves the table as it was. */
function tableWorkload(flows: number, verbs: readonly Verb[]): Workload {
  const table = tableOf(flows);
  const items = Math.min(flows, tableItems);
  const list = verbs.flatMap((verb) => blobs(verb, 0, items, flows));
  const run = perItem(items, () => {
    for (const blob of list) table.apply(blob);
  });
  return { bound: 'memory', run };
}

function codecWorkload(kind: 'encode' | 'decode'): Workload {
  const flows = Array.from({ length: batch }, (_, number) => {
    const flow = new FlowRecord();
    fillSample(number, flow);
    return flow;
  });
  const writer = new OperationWriter();
  const encode = (): Uint8Array => {
    writer.reset();
    for (const flow of flows) writer.create(flow);
    return writer.view();
  };
  const blob = encode().slice();
  const reader = new OperationReader();
  const decode = (): void => {
    reader.reset(blob);
    while (reader.next()) if (reader.fields.status === 0) throw new Error('a flow has no status');
  };
  const work = kind === 'encode' ? encode : decode;
  const run = perItem(codecRounds * batch, () => {
    for (let round = 0; round < codecRounds; round += 1) work();
  });
  return { bound: 'arithmetic', run };
}

const tableWorkloads = [10_000, 500_000].flatMap((flows) => {
  const name = `table of ${flows} flows`;
  return [
    [`${name}: update`, () => tableWorkload(flows, ['update'])],
    [`${name}: touch`, () => tableWorkload(flows, ['touch'])],
    [`${name}: delete and create`, () => tableWorkload(flows, ['delete', 'create'])],
  ] as const;
});

/** By name, made on demand: each has a process of its own, so that none meets what the compiler made of another's code. */
export const workloads: ReadonlyMap<string, Make> = new Map<string, Make>([
  ['codec: encode a flow', () => codecWorkload('encode')],
  ['codec: decode a flow', () => codecWorkload('decode')],
  ...tableWorkloads,
]);
