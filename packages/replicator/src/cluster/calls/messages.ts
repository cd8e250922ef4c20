import { Packr } from 'msgpackr';
import { FieldReader, unpackArray } from '../log/field-reader.ts';

/** The numbers are part of the protocol between members. Release 0.2.0 has used 2 to 4 and 7 to 9. */
export const PeerMessageKind = {
  report: 1,
  sampleRequest: 5,
  sample: 6,
  beacon: 10,
  proofRequest: 12,
  proofAnswer: 13,
  ownerChanges: 14,
  kernelQuery: 15,
  kernelAnswer: 16,
  pathChecks: 17,
  callRequest: 20,
  callAnswer: 21,
} as const;

/** A message from one firewall to another, beside the log. It may be lost. */
export interface PeerMessage {
  readonly kind: number;
  readonly node: string;
  /** An answer has the id of its question. */
  readonly id: string;
  /** Of a message about one traffic group. */
  readonly group: string;
  readonly epoch: number;
  /** Its meaning depends on the kind. Of a proof and its answer: a log index. */
  readonly sequence: number;
  /** Packed flow operations, or the fields of a beacon. */
  readonly operations: Uint8Array;
  /** Of an answer: its sender's kernel has every flow of the table that still lives. */
  readonly isInSync: boolean;
}

/** It tells these messages from those of the data thread. */
const firstByte = 1;
const packr = new Packr({ useRecords: false });

export function encodePeerMessage(
  message: Pick<PeerMessage, 'kind' | 'node' | 'id' | 'operations'> & Partial<PeerMessage>,
  padding?: Uint8Array,
): Uint8Array {
  const { kind, node, id, group = '', epoch = 0, sequence = 0, operations } = message;
  const fields = [kind, node, id, group, epoch, sequence, operations, message.isInSync ? 1 : 0];
  if (padding) fields.push(padding);
  return Buffer.concat([Uint8Array.of(firstByte), packr.pack([firstByte, ...fields])]);
}

/** @returns null if the bytes are another kind of direct message. @throws {CommandFormatError} */
export function decodePeerMessage(bytes: Uint8Array): PeerMessage | null {
  if (bytes[0] !== firstByte) return null;
  const read = new FieldReader(unpackArray(Buffer.from(bytes.subarray(1))));
  return {
    kind: read.integer('kind'),
    node: read.text('node'),
    id: read.text('id'),
    group: read.text('group'),
    epoch: read.integer('epoch'),
    sequence: read.integer('sequence'),
    operations: read.bytes('operations'),
    isInSync: read.integer('isInSync', 1) === 1,
  };
}
