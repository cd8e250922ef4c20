import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';

/**
 * Reads a text file as editors save it: UTF-8 or UTF-16, with or without a byte-order mark, with any line ends.
 * @param file 0 for standard input
 * @returns The text with `\n` as line end.
 * @throws {Error} If it cannot be read or is larger than `bytesMax`. No more than that is read.
 */
export async function readTextFile(file: string | 0, bytesMax: number): Promise<string> {
  const bytes = await buffer(
    createReadStream(file || '', { end: bytesMax, ...(file === 0 && { fd: 0 }) }),
  );
  if (bytes.length > bytesMax) {
    throw new RangeError(`${file || 'the input'} is larger than the limit of ${bytesMax} bytes`);
  }
  return decodeText(bytes);
}

/** The text that `readTextFile` gives for these bytes. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n');
}

/** Without a byte-order mark, the zero byte of the first ASCII character shows the byte order. */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be';
  return (first === 0xff && second === 0xfe) || second === 0 ? 'utf-16le' : 'utf-8';
}
