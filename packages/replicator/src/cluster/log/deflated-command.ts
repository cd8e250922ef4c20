import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import { CommandFormatError } from '../../base/errors.ts';

/** A shorter command saves less than the call costs. */
const bytesMin = 1_024;
/** A batch has about half a MiB at most. */
const bytesMax = 32 * 1024 * 1024;

/** @returns null if the command is to stay as it is */
export function deflate(command: Uint8Array): Uint8Array | null {
  if (command.length < bytesMin || command.length > bytesMax) return null;
  const deflated = deflateRawSync(command, { level: constants.Z_BEST_SPEED });
  return deflated.length < command.length ? deflated : null;
}

/** @throws {CommandFormatError} */
export function inflate(deflated: Uint8Array): Uint8Array {
  try {
    return inflateRawSync(deflated, { maxOutputLength: bytesMax });
  } catch (cause) {
    throw new CommandFormatError(`it cannot be decompressed: ${(cause as Error).message}`);
  }
}
