import { tmpdir } from 'node:os';
import {
  FlowRecord,
  OperationReader,
  OperationWriter,
  validateOperations,
} from '@raftwall/flow-table';
import { AF_INET, Protocol } from '@raftwall/netlink/constants';
import { Packr } from 'msgpackr';
import { loopNote, timesNs } from './measure.ts';
import { type FigureRow, reportFigures } from './report/figures.ts';
import { machineFacts } from './report/machine.ts';
import { fillSample, sampleTcpFlags } from './sample-flows.ts';

const BATCH = 1000;
const RUNS = 101;

interface FlowObject {
  family: number;
  protocol: number;
  zone: number;
  original: { source: string; destination: string; l4: number };
  reply: { source: string; destination: string; l4: number };
  status: number;
  timeoutSeconds: number;
  tcp?: { state: number; scales: [number, number]; flags: [number, number] };
}

function addressText(address: Uint8Array, family: number): string {
  if (family === AF_INET) return address.subarray(0, 4).join('.');
  return Buffer.from(address)
    .toString('hex')
    .replace(/(....)(?=.)/g, '$1:');
}

function objectOf(flow: FlowRecord): FlowObject {
  const { family, protocol, zone, status, timeoutSeconds } = flow;
  const text = (address: Uint8Array) => addressText(address, family);
  const {
    originalSource,
    originalDestination,
    originalL4,
    replySource,
    replyDestination,
    replyL4,
  } = flow;
  const object: FlowObject = {
    family,
    protocol,
    zone,
    original: {
      source: text(originalSource),
      destination: text(originalDestination),
      l4: originalL4,
    },
    reply: { source: text(replySource), destination: text(replyDestination), l4: replyL4 },
    status,
    timeoutSeconds,
  };
  if (protocol === Protocol.tcp)
    object.tcp = { state: flow.tcpState, scales: [7, 7], flags: [sampleTcpFlags, sampleTcpFlags] };
  return object;
}

/** Packed operations against objects in msgpackr and JSON, batches of 1000 flows. */
export function benchCodec(): void {
  const machine = machineFacts(tmpdir());
  const flows = Array.from({ length: BATCH }, (_, number) => {
    const flow = new FlowRecord();
    fillSample(number, flow);
    return flow;
  });
  const objects = flows.map(objectOf);
  const writer = new OperationWriter();
  const pack = () => {
    writer.reset();
    for (const flow of flows) writer.create(flow);
    return writer.view();
  };
  const blob = pack().slice();
  const reader = new OperationReader();
  const plain = new Packr({ useRecords: false });
  const records = new Packr();
  const plainBytes = plain.pack(objects);
  const recordBytes = records.pack(objects);
  const json = JSON.stringify(objects);
  const row = (what: string, work: () => unknown): FigureRow => {
    return { what, unit: 'ns/flow', values: timesNs(RUNS, BATCH, () => void work()) };
  };
  const size = (what: string, bytes: number): FigureRow => {
    return { what: `size: ${what}`, unit: 'B/flow', values: [bytes / BATCH] };
  };
  let sum = 0;
  reportFigures({
    ...{ name: 'codec', title: 'Packed operations, and objects in msgpackr and JSON', machine },
    rows: [
      row('encode: packed operations', pack),
      row('encode: msgpackr records', () => records.pack(objects)),
      row('encode: msgpackr maps', () => plain.pack(objects)),
      row('encode: JSON', () => JSON.stringify(objects)),
      row('decode: packed operations, all fields', () => {
        reader.reset(blob);
        while (reader.next()) sum += reader.fields.status;
      }),
      row('decode: packed operations, check and keys only', () => validateOperations(blob)),
      row('decode: msgpackr records', () => records.unpack(recordBytes)),
      row('decode: msgpackr maps', () => plain.unpack(plainBytes)),
      row('decode: JSON', () => JSON.parse(json)),
      size('packed operations', blob.length),
      size('msgpackr records', recordBytes.length),
      size('msgpackr maps', plainBytes.length),
      size('JSON', json.length),
    ],
    notes: [`In batches of ${BATCH} flows.`, loopNote()],
  });
  if (sum < 0) console.log(sum);
}
