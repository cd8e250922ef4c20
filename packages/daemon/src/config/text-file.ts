import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';

/**
 * Reads a text file as editors save it: UTF-8 or UTF-16, with or without a byte-order mark, with any line ends.
 * @returns The text with `\n` as line end.
 * @throws {Error} If it cannot be read or is larger than `bytesMax`. No more than that is read.
 */
export async function readTextFile(file: string, bytesMax: number): Promise<string> {
  const bytes = await buffer(createReadStream(file, { end: bytesMax }));
  if (bytes.length > bytesMax) {
    throw new RangeError(`${file} is larger than the limit of ${bytesMax} bytes`);
  }
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n');
}

/** Without a byte-order mark, the zero byte of the first ASCII character shows the byte order. */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be';
  return (first === 0xff && second === 0xfe) || second === 0 ? 'utf-16le' : 'utf-8';
}
