import { deflateSync, inflateSync } from 'node:zlib';
import { FlowKeyProbe, FlowRecord, FlowTable, OperationWriter } from '@raftwall/flow-table';
import type { SavedPage, TenureRecords } from '../../base/ports.ts';
import type { KeyChange } from '../data-thread/messages/channel.ts';

/**
 * A page of the saved flows is a zlib stream, which has its own checksum. Its first byte is one of these, and a later page overrides
 * an earlier one. The numbers are a stored format.
 */
const PageKind = {
  /** JSON: the tenures at the start of the dump. */
  tenures: 1,
  /** Flow operations, as in a batch of the log. */
  flows: 2,
  /** JSON: a group's name, and the changes of its revoked keys. */
  keys: 3,
} as const;

const keysPerPage = 2_000;
const pageBytesMax = 16 * 1024 * 1024;

/** What a MASTER has saved. */
export interface SavedState {
  /** Its clock is always 0, so each flow has the timeout with which it was saved. */
  readonly flows: FlowTable;
  /** The file has a dump, also if its flows were not read. */
  readonly hasDump: boolean;
  readonly tenures: TenureRecords;
  readonly revoked: ReadonlyMap<string, RevokedKey>;
}

type RevokedKey = readonly [group: string, index: number];

export function tenuresPage(tenures: TenureRecords): SavedPage {
  return pack(PageKind.tenures, Buffer.from(JSON.stringify(tenures)));
}

export function flowsPage(operations: Uint8Array): SavedPage {
  return pack(PageKind.flows, operations);
}

export function keyPages(group: string, changes: readonly KeyChange[]): SavedPage[] {
  const pages: SavedPage[] = [];
  for (let at = 0; at < changes.length; at += keysPerPage) {
    const json = JSON.stringify([group, changes.slice(at, at + keysPerPage)]);
    pages.push(pack(PageKind.keys, Buffer.from(json)));
  }
  return pages;
}

/**
 * @param withFlows false if the kernel still has them
 * @throws {Error} If a page is damaged, or from a newer release.
 */
export function readPages(pages: readonly Uint8Array[], withFlows: boolean): SavedState {
  const flows = new FlowTable({}, { nowMs: () => 0 });
  const revoked = new Map<string, RevokedKey>();
  const probe = new FlowKeyProbe();
  let tenures: TenureRecords = {};
  let hasDump = false;
  for (const [at, page] of pages.entries()) {
    const bytes = unpack(page, at);
    const body = bytes.subarray(1);
    hasDump ||= bytes[0] !== PageKind.keys;
    if (bytes[0] === PageKind.tenures) tenures = JSON.parse(body.toString());
    else if (bytes[0] === PageKind.keys) applyKeys(JSON.parse(body.toString()), flows, revoked);
    else if (bytes[0] !== PageKind.flows) throw new Error(`page ${at + 1} is from a newer release`);
    else if (withFlows)
      flows.apply(body, (slot) => {
        if (revoked.size > 0) revoked.delete(flows.readProbe(slot, probe).text());
      });
  }
  return { flows, hasDump, tenures, revoked };
}

function applyKeys(
  [group, changes]: readonly [string, readonly KeyChange[]],
  flows: FlowTable,
  revoked: Map<string, RevokedKey>,
): void {
  const deletes = new OperationWriter();
  const probe = new FlowKeyProbe();
  const flow = new FlowRecord();
  for (const [key, isRevoked, index = 0] of changes) {
    revoked.delete(key);
    if (!isRevoked) continue;
    revoked.set(key, [group, index]);
    const { buffer, byteOffset } = Buffer.from(key, 'latin1');
    probe.read(new DataView(buffer), byteOffset).unpack(flow);
    deletes.delete(flow);
  }
  flows.apply(deletes.view());
}

function pack(kind: number, body: Uint8Array): SavedPage {
  // zlib returns a view on a larger buffer.
  const bytes = new Uint8Array(
    deflateSync(Buffer.concat([Uint8Array.of(kind), body]), { level: 1 }),
  );
  return { bytes, isCopied: kind !== PageKind.flows };
}

function unpack(page: Uint8Array, at: number): Buffer {
  try {
    return inflateSync(page, { maxOutputLength: pageBytesMax });
  } catch (cause) {
    throw new Error(`page ${at + 1} is damaged`, { cause });
  }
}
