import { crc32 } from 'node:zlib';

/**
 * A record is stored as a line: a newline, its CRC-32 in hex, a space, its bytes, and another newline. No two records share a newline, so a
 * damaged byte costs one record. These bytes are escaped in it. JSON has none of them, and so stays readable.
 */
const escapes: Readonly<Record<string, string>> = { '\n': '\x1bn', '\r': '\x1br', '\x1b': '\x1be' };
const unescapes = new Map(Object.entries(escapes).map(([byte, text]) => [text, byte]));
const specialByte = new RegExp(Object.keys(escapes).join('|'), 'g');
const escapeText = new RegExp([...unescapes.keys()].join('|'), 'g');

const newline = 0x0a;
const sumLength = 8;
/** Zeros, spaces or a byte-order mark before a line, and a carriage return after it. */
const margins = /^[^!-~]+|\r$/g;
/** The second is the last line of the set changes of release 0.5.0. */
const ignoredLines: readonly string[] = ['', 'end of format 1'];
const chunkBytes = 256 * 1024;

export interface DecodedLines {
  readonly records: Buffer[];
  /** A torn last line is not counted. */
  readonly damagedLines: number;
  /** Only padding or a torn line follows this offset. */
  readonly end: number;
}

/** Encodes a chunk at a time, so that a large file does not block the event loop. */
export function* encodeLines(records: Iterable<Uint8Array>): Generator<Buffer> {
  let chunk = '';
  for (const record of records) {
    const text = Buffer.from(record).toString('latin1');
    chunk += `\n${sumOf(record)} ${text.replace(specialByte, (it) => escapes[it]!)}\n`;
    if (chunk.length < chunkBytes) continue;
    yield Buffer.from(chunk, 'latin1');
    chunk = '';
  }
  yield Buffer.from(chunk, 'latin1');
}

export function decodeLines(bytes: Buffer): DecodedLines {
  const records: Buffer[] = [];
  const end = bytes.lastIndexOf(newline) + 1;
  let damagedLines = 0;
  for (let start = 0; start < end; ) {
    const stop = bytes.indexOf(newline, start);
    const line = bytes.toString('latin1', start, stop).replace(margins, '');
    start = stop + 1;
    if (ignoredLines.includes(line)) continue;
    const text = line.slice(sumLength + 1).replace(escapeText, (it) => unescapes.get(it)!);
    const record = Buffer.from(text, 'latin1');
    if (line.startsWith(`${sumOf(record)} `)) records.push(record);
    else damagedLines += 1;
  }
  return { records, damagedLines, end };
}

function sumOf(record: Uint8Array): string {
  return crc32(record).toString(16).padStart(sumLength, '0');
}
