import { allBuckets, bucketCount } from '../../cluster/log/steering-map.ts';

/** IEEE 802's local experimental EtherType. */
export const steeringEtherType = 0x88b5;

/** The first word of a frame: "rw", a version, and a number. A kernel's rules answer a probe and obey an assignment; a daemon reads the others. */
export const FrameKind = {
  probe: 0x72770101,
  answer: 0x72770102,
  assignment: 0x72770103,
  hello: 0x72770104,
} as const;

/** Offset and length in bytes, after the Ethernet header. */
export const frameFields = {
  kind: [0, 4],
  boot: [4, 4],
  layout: [8, 4],
  cookie: [4, 8],
  bucket: [12, 4],
  slot: [16, 1],
  revision: [12, 4],
  standing: [16, 1],
  gateways: [17, 1],
  owners: [18, bucketCount],
  hasVips: [138, 1],
  downLinks: [139, 5],
  tieSeconds: [144, 2 * bucketCount],
} as const;

const payloadBytesMin = 46;
const helloBytes = frameFields.tieSeconds[0] + frameFields.tieSeconds[1];
const allLinks = Array.from({ length: 8 * frameFields.downLinks[1] }, (_, link) => link);
const at = (name: keyof typeof frameFields): number => frameFields[name][0];

export interface Answer {
  readonly boot: number;
  /** The highest `since` of the members that its rules have. */
  readonly layout: number;
}

export interface Hello {
  /** A `Standing`. */
  readonly standing: number;
  readonly gateways: number;
  /** The sender's committed map, for a firewall that is cut off from the log. */
  readonly revision: number;
  readonly owners: readonly number[];
  readonly hasVips: boolean;
  /** The links that are missing or have no carrier. */
  readonly downLinks: readonly number[];
  /** By bucket: how long it stays tied. */
  readonly tieSeconds: readonly number[];
}

export const probeFrame: Buffer = frameOf(FrameKind.probe, '', payloadBytesMin);

export function assignmentFrame(cookie: string, bucket: number, slot: number): Buffer {
  const frame = frameOf(FrameKind.assignment, cookie, payloadBytesMin);
  // The rules copy it into a set of hashes, which have the host's byte order.
  frame.writeUInt32LE(bucket, at('bucket'));
  frame[at('slot')] = slot;
  return frame;
}

export function helloFrame(cookie: string, hello: Hello): Buffer {
  const frame = frameOf(FrameKind.hello, cookie, helloBytes);
  frame.writeUInt32BE(hello.owners.length === 0 ? 0 : hello.revision, at('revision'));
  frame[at('standing')] = hello.standing;
  frame[at('gateways')] = hello.gateways;
  frame.set(hello.owners, at('owners'));
  frame[at('hasVips')] = Number(hello.hasVips);
  for (const link of hello.downLinks) frame[at('downLinks') + (link >> 3)]! |= 1 << (link & 7);
  for (const [bucket, seconds] of hello.tieSeconds.entries())
    frame.writeUInt16BE(seconds, at('tieSeconds') + 2 * bucket);
  return frame;
}

export function readAnswer(frame: Buffer): Answer | null {
  if (frame.length < payloadBytesMin || frame.readUInt32BE() !== FrameKind.answer) return null;
  return { boot: frame.readUInt32BE(at('boot')), layout: frame.readUInt32BE(at('layout')) };
}

export function readHello(frame: Buffer, cookie: string): Hello | null {
  if (frame.length < helloBytes || frame.readUInt32BE() !== FrameKind.hello) return null;
  if (frame.toString('hex', at('cookie'), at('revision')) !== cookie) return null;
  return {
    standing: frame[at('standing')]!,
    gateways: frame[at('gateways')]!,
    revision: frame.readUInt32BE(at('revision')),
    owners: [...frame.subarray(at('owners'), at('hasVips'))],
    hasVips: frame[at('hasVips')] === 1,
    downLinks: allLinks.filter((it) => frame[at('downLinks') + (it >> 3)]! & (1 << (it & 7))),
    tieSeconds: allBuckets.map((it) => frame.readUInt16BE(at('tieSeconds') + 2 * it)),
  };
}

function frameOf(kind: number, cookie: string, bytes: number): Buffer {
  const frame = Buffer.allocUnsafe(bytes).fill(0);
  frame.writeUInt32BE(kind);
  frame.write(cookie, at('cookie'), 'hex');
  return frame;
}
