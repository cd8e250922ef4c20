import { decodeRows, encodeRows, type SetRow } from '@raftwall/replicator/sets';
import type { MirroredRecord } from '../../storage/mirrored-file.ts';

/** The state of the log when a change was saved. */
export interface LogMark {
  readonly index: number;
  /** Of the first batch that can have the change. */
  readonly run: string;
  readonly sequence: number;
}

interface SavedChange {
  /** In local time. */
  readonly row: SetRow;
  readonly mark: LogMark;
}

/** By key, oldest first. */
export type SavedChanges = Map<string, SavedChange>;

/** In place of an `Operation`: the key's earlier change no longer counts. */
export const withdrawn = 0;

interface Line {
  readonly set: string;
  readonly mark: LogMark;
  /** One moment, by the wall clock and by the clock of the rows. */
  readonly wallMs: number;
  readonly localMs: number;
  readonly rows: string;
}

const lineRowsMax = 1_000;

/** Each line is JSON. @param set its id */
export function encodeLines(set: string, changes: SavedChanges): MirroredRecord[] {
  const groups: { readonly mark: LogMark; readonly rows: Map<string, SetRow> }[] = [];
  for (const [key, { row, mark }] of changes) {
    const last = groups.at(-1);
    if (last && isSameMark(last.mark, mark) && last.rows.size < lineRowsMax)
      last.rows.set(key, row);
    else groups.push({ mark, rows: new Map([[key, row]]) });
  }
  const times = { wallMs: Date.now(), localMs: Math.round(performance.now()) };
  return groups.map(({ mark, rows }) => {
    const line: Line = { set, mark, ...times, rows: encodeRows(rows).toString('base64') };
    return { bytes: Buffer.from(JSON.stringify(line)), isCopied: true };
  });
}

/** Applies a line to the changes, which are by the id of their set. The time since it was written is taken off the timeouts. */
export function applyLine(line: Buffer, sets: Map<string, SavedChanges>): void {
  const { set, mark, wallMs, localMs, rows } = JSON.parse(line.toString()) as Line;
  const shiftMs = performance.now() - localMs - Math.max(0, Date.now() - wallMs);
  const changes: SavedChanges = sets.get(set) ?? new Map();
  sets.set(set, changes);
  for (const [key, row] of decodeRows(Buffer.from(rows, 'base64'))) {
    changes.delete(key);
    const expiresMs = row.expiresMs === 0 ? 0 : row.expiresMs + shiftMs;
    if (row.tag !== withdrawn) changes.set(key, { row: { ...row, expiresMs }, mark });
  }
}

function isSameMark(a: LogMark, b: LogMark): boolean {
  return a.index === b.index && a.run === b.run && a.sequence === b.sequence;
}
