/** Release 0.5.0 stored each page of the saved flows after its length and the complement of that. */
const headerBytes = 8;
/** A page ends in a checksum of this size, which may have zeros. */
const sumBytes = 4;

export function hasOlderPages(start: Buffer): boolean {
  return start.length >= headerBytes && isHeader(start, 0);
}

/** Leaves out a torn last page, and zeros at the end. @throws {Error} If a length is damaged. */
export function readOlderPages(bytes: Buffer): Buffer[] {
  const contentEnd = bytes.findLastIndex((it) => it !== 0) + 1;
  const pages: Buffer[] = [];
  for (let at = 0; at + headerBytes <= contentEnd; ) {
    if (!isHeader(bytes, at)) throw new Error(`it is damaged at byte ${at}`);
    const end = at + headerBytes + bytes.readUInt32BE(at);
    if (end > bytes.length || end >= contentEnd + sumBytes) break;
    pages.push(bytes.subarray(at + headerBytes, end));
    at = end;
  }
  return pages;
}

function isHeader(bytes: Buffer, at: number): boolean {
  return bytes.readInt32BE(at) === ~bytes.readInt32BE(at + 4);
}
