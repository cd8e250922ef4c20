import { tmpdir } from 'node:os';
import { FlowRecord, FlowTable, OperationWriter } from '@raftwall/flow-table';
import { cpuNs, loopNote, timesNs } from './measure.ts';
import { type FigureRow, reportFigures } from './report/figures.ts';
import { machineFacts } from './report/machine.ts';
import { fillSample } from './sample-flows.ts';

const FLOWS = 1_000_000;
const BATCH = 1000;
const RUNS = 5;

function blobs(
  kind: 'create' | 'update' | 'touch' | 'delete',
  from: number,
  to: number,
): Uint8Array[] {
  const writer = new OperationWriter();
  const flow = new FlowRecord();
  const list: Uint8Array[] = [];
  for (let start = from; start < to; start += BATCH) {
    writer.reset();
    for (let number = start; number < start + BATCH; number += 1) {
      fillSample((number * 7919) % to, flow);
      writer[kind](flow);
    }
    list.push(writer.finish());
  }
  return list;
}

function collectOnce(): void {
  if (!globalThis.gc) throw new Error('run node with --expose-gc');
  globalThis.gc();
}

function collect(): void {
  for (let pass = 0; pass < 3; pass += 1) collectOnce();
}

/** CPU nanoseconds of an operation, and milliseconds of the slowest blob. */
function applyAll(
  table: FlowTable,
  list: readonly Uint8Array[],
): { ns: number; slowestMs: number } {
  const times = list.map((blob) => {
    const start = cpuNs();
    table.apply(blob);
    return cpuNs() - start;
  });
  const allNs = times.reduce((sum, ns) => sum + ns, 0);
  return { ns: allNs / (list.length * BATCH), slowestMs: Math.max(...times) / 1e6 };
}

/** What the process has grown by since, and what the table says of itself. */
function memoryRows(table: FlowTable, before: NodeJS.MemoryUsage): readonly FigureRow[] {
  collect();
  const after = process.memoryUsage();
  const { slotBytes, indexBytes, bytes } = table.usage();
  const row = (what: string, value: number): FigureRow => {
    return { what: `memory: ${what}`, unit: 'B/flow', values: [value / table.size] };
  };
  return [
    row('array buffers', after.arrayBuffers - before.arrayBuffers),
    row('heap', after.heapUsed - before.heapUsed),
    row('slots', slotBytes),
    row('indexes', indexBytes),
    row('all of the table', bytes),
  ];
}

/** Memory of 1,000,000 flows and the speed of each operation on a table that has them, in blobs of 1000. */
export function benchTable(): void {
  const machine = machineFacts(tmpdir());
  const runs = Array.from({ length: RUNS }, measure);
  reportFigures({
    ...{ name: 'table', title: `The table with ${FLOWS.toLocaleString('en')} flows`, machine },
    rows: runs[0]!.map((row, at) => ({ ...row, values: runs.flatMap((rows) => rows[at]!.values) })),
    notes: [loopNote()],
  });
}

/** The life of one table. */
function measure(): readonly FigureRow[] {
  let creates = blobs('create', 0, FLOWS);
  collect();
  const before = process.memoryUsage();
  const table = new FlowTable({}, { nowMs: () => performance.now() });
  const grown = applyAll(table, creates);
  const memory = memoryRows(table, before);
  const [collectNs] = timesNs(1, 1, collectOnce);
  const replaces = creates.slice(0, 200);
  creates = [];
  const row = (what: string, values: readonly number[]): FigureRow => {
    return { what, unit: 'ns/operation', values };
  };
  const repeated = (what: string, list: readonly Uint8Array[]): FigureRow =>
    row(
      what,
      timesNs(1, list.length * BATCH, () => {
        for (const blob of list) table.apply(blob);
      }),
    );
  const changes = [
    repeated('create over a record', replaces),
    repeated('update of all attributes', blobs('update', 0, 200_000)),
    repeated('touch', blobs('touch', 0, 200_000)),
  ];
  const shrunk = applyAll(table, blobs('delete', 0, FLOWS));
  return [
    row('create, from none to all', [grown.ns]),
    ...changes,
    row('delete, from all to none', [shrunk.ns]),
    { what: `slowest blob of ${BATCH} creates`, unit: 'ms', values: [grown.slowestMs] },
    { what: 'full garbage collection', unit: 'ms', values: [collectNs! / 1e6] },
    ...memory,
    {
      what: 'memory left after deleting all',
      unit: 'MiB',
      values: [table.usage().bytes / 2 ** 20],
    },
  ];
}
