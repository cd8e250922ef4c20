import { convertFilter } from './filter.ts';
import type { KeepalivedImport } from './keepalived.ts';
import { type Members, membersOf } from './members.ts';
import type { Note, TakeNote } from './note.ts';
import { modeNotes, withoutEquivalent } from './notes.ts';
import type { Statement } from './parser.ts';

/** What keepalived knows and conntrackd.conf does not. */
export interface VrrpHints extends Partial<KeepalivedImport> {
  readonly virtualAddresses: readonly string[];
  /** The name of the only sync group or, without any, of the only instance; null: there are several, or none. */
  readonly instance: { readonly kind: 'group' | 'instance'; readonly name: string } | null;
}

/** The sections of a raftwall configuration, as far as a conntrackd.conf tells. */
export interface Conversion {
  readonly members: Members;
  readonly capture: Readonly<Record<string, unknown>>;
  readonly kernel: Readonly<Record<string, unknown>>;
  readonly notes: readonly Note[];
}

/** raftwalld's own, which conntrackd's buffers rarely reach. */
const eventBufferBytesDefault = 64 * 1024 * 1024;

/** Turns the statements of a conntrackd.conf into what raftwall understands, and says of each what became of it. */
export function convert(file: readonly Statement[], hints: VrrpHints): Conversion {
  const notes: Note[] = [];
  const note = (at: Statement, verdict: Note['verdict'], text: string): void => {
    const { line, column } = at;
    notes.push({ line, column, statement: textOf(at), verdict, text });
  };
  const members = membersOf(within(file, 'Sync'), note);
  const filters = within(file, 'General').filter(({ keyword }) => keyword === 'Filter');
  const filter = convertFilter(filters, hints.virtualAddresses, note);
  const kernel = {
    ...eventBuffer(within(file, 'General'), note),
    ...windowTracking(within(file, 'Sync', 'Options'), note),
  };
  for (const section of file) explain(section, note);
  notes.sort((left, right) => left.line - right.line || left.column - right.column);
  const capture = {
    ...(Object.keys(filter).length === 0 ? {} : { filter }),
    ...(hints.destroyHoldMs ? { destroyHoldMs: hints.destroyHoldMs } : {}),
  };
  return { members, capture, kernel, notes };
}

/** The statements inside all blocks of that path. */
function within(statements: readonly Statement[], ...path: readonly string[]): Statement[] {
  const [first, ...rest] = path;
  if (first === undefined) return [...statements];
  const bodies = statements.filter(({ keyword }) => keyword === first);
  return bodies.flatMap(({ body }) => within(body ?? [], ...rest));
}

const bufferKeywords = /^(Netlink|Socket)BufferSize(MaxGrow(n|th))?$/;

function eventBuffer(general: readonly Statement[], note: TakeNote): object {
  const sizes = general.filter(({ keyword }) => bufferKeywords.test(keyword));
  const bytes = sizes.reduce((most, { words }) => Math.max(most, Number(words[0])), 0);
  const isTaken = bytes > eventBufferBytesDefault;
  for (const it of sizes) {
    const text = isTaken
      ? 'is kernel.eventBufferBytes, which does not grow'
      : `is less than raftwall's own buffer of ${eventBufferBytesDefault} bytes (kernel.eventBufferBytes)`;
    note(it, isTaken ? 'taken' : 'none', text);
  }
  return isTaken ? { eventBufferBytes: Math.min(bytes, 0x4000_0000) } : {};
}

function windowTracking(options: readonly Statement[], note: TakeNote): object {
  let taken = {};
  for (const it of options) {
    const value = it.words[0] ?? '';
    const isOn = /^(on|yes)$/i.test(value);
    if (it.keyword === 'TCPWindowTracking') {
      taken = { tcpWindowTracking: isOn ? 'strict' : 'liberal' };
      note(it, 'taken', `is kernel.tcpWindowTracking: ${isOn ? 'strict' : 'liberal'}`);
    } else {
      note(it, 'none', 'the expectations of all helpers are always replicated');
    }
  }
  return taken;
}

/** What others have spoken of already. */
const spokenOf = /^(General|Sync|Filter|Options|IPv[46]_\w+)$/;

function explain(it: Statement, note: TakeNote): void {
  const { keyword, body } = it;
  const text =
    keyword === 'Mode' ? modeNotes[it.words[0]?.toLowerCase() ?? ''] : withoutEquivalent[keyword];
  if (text !== undefined) note(it, 'none', text);
  // A section that is dropped as a whole needs one sentence.
  const isWhole = /^(Stats|Helper|UNIX|Scheduler)$/.test(keyword);
  if (isWhole || keyword === 'Filter' || keyword === 'Options') return;
  for (const inner of body ?? []) explain(inner, note);
  if (text === undefined && !spokenOf.test(keyword) && !bufferKeywords.test(keyword)) {
    note(it, 'check', 'is not supported by raftwall import');
  }
}

function textOf({ keyword, words, body }: Statement): string {
  return [keyword, ...words, ...(body === null ? [] : ['{ … }'])].join(' ');
}
