import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';

/** The lines of a table or set, in chunks, so that another member fetches only those that differ. */
export interface Listing {
  /** Names the document that lists the digests of the chunks. Empty without lines. */
  readonly digest: string;
  readonly lines: number;
  /** By digest. */
  readonly documents: ReadonlyMap<string, string>;
}

const chunkLines = { mean: 128, max: 512 } as const;
const lineLengthMax = 1_000;

export function digestOf(text: string): string {
  return hash('sha256', text).slice(0, 16);
}

/** A line's own checksum decides whether a chunk ends there, so an inserted line changes one chunk. It yields after each line. */
export function* listingOf(
  source: Iterable<string>,
  normalize: (line: string) => string | null,
): Generator<void, Listing> {
  const documents = new Map<string, string>();
  const store = (all: readonly string[]): string => {
    const text = all.join('\n');
    const digest = digestOf(text);
    documents.set(digest, text);
    return digest;
  };
  const [chunks, chunk]: [string[], string[]] = [[], []];
  let lines = 0;
  for (const listed of source) {
    yield;
    const line = normalize(listed);
    if (line === null) continue;
    lines += 1;
    chunk.push(
      line.length > lineLengthMax ? `${line.slice(0, lineLengthMax)} #${digestOf(line)}` : line,
    );
    if (crc32(line) % chunkLines.mean === 0 || chunk.length >= chunkLines.max)
      chunks.push(store(chunk.splice(0)));
  }
  if (chunk.length > 0) chunks.push(store(chunk));
  return { digest: lines === 0 ? '' : store(chunks), lines, documents };
}
