import { OperationReader } from '../src/index.ts';

/** Reads a blob to its end. @throws {FlowCodecError} If any byte is malformed. */
export function countOperations(blob: Uint8Array): number {
  const reader = new OperationReader(blob);
  while (reader.next());
  return reader.count;
}
