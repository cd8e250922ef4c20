import { existsSync, readFileSync, realpathSync } from 'node:fs';
import {
  descendants,
  disabledMark,
  KeepalivedConfError,
  type Statement,
} from '@raftwall/keepalived/conf';

/** A statement or a brace as it stands in a file. */
interface Piece {
  readonly line: number;
  readonly start: number;
  readonly text: string;
}

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Texts are Latin-1, so that bytes in any encoding stay as they are. */
interface Source {
  readonly text: string;
  readonly pieces: readonly Piece[];
  readonly edits: Edit[];
}

const byteOrderMark = '\xef\xbb\xbf';
/** A comment, a brace, or a statement. Quoted text and `${NAME}` are part of a statement. */
const pieceForm = /[#!].*|[{}]|(?:"[^"\n]*"|\$\{[^}\n]*\}|[^{}#!\r\n])+/g;
/** Conditionals and parameters can stand before a keyword. */
const prefixForm = /^(?:[@$]\S+[ \t]+)*/;

/** Changes single statements of keepalived.conf and its includes, and keeps all other bytes. */
export class SourceEditor {
  readonly #top: readonly Statement[];
  readonly #statements: readonly Statement[];
  readonly #written = new Map<string, Buffer>();
  readonly #disabled = new Set<Statement>();
  readonly #sources = new Map<string, Source>();

  constructor(top: readonly Statement[]) {
    this.#top = top;
    this.#statements = descendants(top);
  }

  /** Sets the whole content of one of raftwall's own files. @param path Without symbolic links. */
  write(path: string, text: string): void {
    this.#written.set(path, Buffer.from(text));
  }

  /** Inserts a line before the first statement or include of a file and its comment. A byte-order mark is dropped. */
  prepend(file: string, line: string): void {
    const source = this.#source(file);
    const mark = source.text.startsWith(byteOrderMark) ? byteOrderMark.length : 0;
    const head = source.text.slice(mark, source.pieces[0]?.start);
    const start = mark + (/^[\s\S]*\n[ \t\r]*\n/.exec(head)?.[0].length ?? 0);
    this.dropByteOrderMark(file);
    this.#edit(source, start, start, `${line}\n`);
  }

  dropByteOrderMark(file: string): void {
    const source = this.#source(file);
    if (source.text.startsWith(byteOrderMark)) this.#edit(source, 0, byteOrderMark.length, '');
  }

  /** Inserts lines at the start of a block. Each two leading spaces of a line become one level of the file's indentation. */
  insert(block: Statement, lines: readonly string[]): void {
    if (lines.length === 0) return;
    const { source, piece, index } = this.#find(block);
    const [brace, first] = source.pieces.slice(index + 1);
    if (brace?.text !== '{') throw uneditable(block);
    const outer = indentAt(source, piece);
    const step = indentAt(source, first ?? piece).slice(outer.length) || '  ';
    const added = lines.map((it) => outer + step + it.replace(/ {2}/gy, step)).join('\n');
    const isLineShared = first?.line === brace.line;
    const at = isLineShared ? brace.start + 1 : lineEnd(source, brace);
    this.#edit(source, at, at, `\n${added}${isLineShared ? `\n${outer}${step}` : ''}`);
  }

  /** Inserts a line at the end of a block. */
  append(block: Statement, line: string): void {
    const { source, piece, index } = this.#find(block);
    const last = lastPieceOf(source, index);
    if (last?.text !== '}') throw uneditable(block);
    const outer = indentAt(source, piece);
    const step = indentAt(source, source.pieces[index + 2]!).slice(outer.length) || '  ';
    const lineStart = source.text.lastIndexOf('\n', last.start) + 1;
    const isAlone = source.text.slice(lineStart, last.start).trim() === '';
    if (isAlone) this.#edit(source, lineStart, lineStart, `${outer}${step}${line}\n`);
    else this.#edit(source, last.start, last.start, `\n${outer}${step}${line}\n${outer}`);
  }

  replace(statement: Statement, text: string): void {
    const { source, piece } = this.#find(statement);
    const start = piece.start + prefixForm.exec(piece.text)![0].length;
    this.#edit(source, start, piece.start + piece.text.length, text);
  }

  /** Turns a statement into a comment, on a line of its own. @param suffix Follows the statement. */
  disable(statement: Statement, suffix = ''): void {
    this.#disabled.add(statement);
    const { source, piece, index } = this.#find(statement);
    const lineBreak = `${newlineOf(source)}${indentAt(source, piece)}`;
    const isOnLine = (at: number): boolean => source.pieces[at]?.line === piece.line;
    const before = isOnLine(index - 1) ? lineBreak : '';
    // A conditional also applies to the rest of its line.
    const after = isOnLine(index + 1) ? lineBreak + prefixForm.exec(piece.text)![0] : '';
    const [start, end] = [piece.start, piece.start + piece.text.length];
    if (source.edits.some((it) => it.start === start && it.end === end)) return;
    source.edits.push({ start, end, text: before + disabledMark + piece.text + suffix + after });
  }

  isDisabled(statement: Statement): boolean {
    return this.#disabled.has(statement);
  }

  removeLine({ file, line }: Pick<Statement, 'file' | 'line'>): void {
    const source = this.#source(file);
    const lines = source.text.split(/(?<=\n)/);
    const start = lines.slice(0, line - 1).join('').length;
    this.#edit(source, start, start + lines[line - 1]!.length, '');
  }

  /** Deletes the statements, and the blocks that have no others. */
  removeAll(statements: readonly Statement[], within: readonly Statement[] = this.#top): void {
    const isGone = (it: Statement): boolean =>
      statements.includes(it) || (it.body.length > 0 && it.body.every(isGone));
    for (const it of within) {
      if (isGone(it)) this.#remove(it);
      else this.removeAll(statements, it.body);
    }
  }

  /** Deletes a statement with its block, and the lines that it has alone. */
  #remove(statement: Statement): void {
    const { source, piece, index } = this.#find(statement);
    const last = lastPieceOf(source, index);
    if (last === undefined) throw uneditable(statement);
    const [lineStart, end] = [
      source.text.lastIndexOf('\n', piece.start) + 1,
      last.start + last.text.length,
    ];
    const rest = /^[ \t]*\r?\n/.exec(source.text.slice(end))?.[0];
    if (rest === undefined || source.text.slice(lineStart, piece.start).trim() !== '')
      this.#edit(source, piece.start, end, '');
    else this.#edit(source, lineStart, end + rest.length, '');
  }

  /** The new content of each changed file, by its path without symbolic links. Those that others include come first. */
  result(): ReadonlyMap<string, Buffer> {
    const written = [...this.#written].filter(
      ([path, content]) => !existsSync(path) || !readFileSync(path).equals(content),
    );
    const changed = [...this.#sources]
      .filter(([, { edits }]) => edits.length > 0)
      .map(([path, source]) => [path, Buffer.from(edited(source), 'latin1')] as const);
    return new Map([...written, ...changed]);
  }

  /** A file that is included twice gets the same edit twice. */
  #edit(source: Source, start: number, end: number, plain: string): void {
    const lines = plain.replaceAll('\n', newlineOf(source));
    const text = Buffer.from(lines).toString('latin1');
    if (source.edits.some((it) => it.start === start && it.text === text)) return;
    source.edits.push({ start, end, text });
  }

  #find(statement: Statement): { source: Source; piece: Piece; index: number } {
    const { file, line, keyword } = statement;
    const source = this.#source(file);
    const candidates = source.pieces.filter(
      (it) => it.line === line && it.text.replace(prefixForm, '').split(/[ \t"]/)[0] === keyword,
    );
    const twins = this.#statements.filter(
      (it) => it.file === file && it.line === line && it.keyword === keyword,
    );
    const piece = candidates[twins.indexOf(statement) % candidates.length];
    if (piece === undefined) throw uneditable(statement);
    return { source, piece, index: source.pieces.indexOf(piece) };
  }

  #source(file: string): Source {
    const path = realpathSync.native(file);
    const source = this.#sources.get(path) ?? sourceOf(readFileSync(path, 'latin1'));
    this.#sources.set(path, source);
    return source;
  }
}

export function block(head: string, body: readonly string[]): readonly string[] {
  return [`${head} {`, ...body.map((line) => `  ${line}`), '}'];
}

function sourceOf(text: string): Source {
  let offset = 0;
  const blanked = text.startsWith(byteOrderMark) ? `   ${text.slice(3)}` : text;
  const pieces = blanked.split('\n').flatMap((line, index) => {
    const lineStart = offset;
    offset += line.length + 1;
    return [...line.matchAll(pieceForm)].flatMap(({ 0: raw, index: column }) => {
      const start = lineStart + column + raw.search(/[^ \t]/);
      if (/^[ \t]*([#!]|$)/.test(raw)) return [];
      return { line: index + 1, start, text: raw.replace(/^[ \t]+|[ \t]+$/g, '') };
    });
  });
  return { text, pieces, edits: [] };
}

/** The brace that closes a statement's block, or else the statement. Undefined if the block does not end in this file. */
function lastPieceOf({ pieces }: Source, index: number): Piece | undefined {
  let [last, depth] = [pieces[index], 0];
  for (const it of pieces.slice(index + 1)) {
    if (depth === 0 && it.text !== '{') break;
    depth += Number(it.text === '{') - Number(it.text === '}');
    last = it;
  }
  return depth > 0 ? undefined : last;
}

function edited({ text, edits }: Source): string {
  let [result, position] = ['', 0];
  for (const edit of edits.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    result += text.slice(position, edit.start) + edit.text;
    position = Math.max(position, edit.end);
  }
  return result + text.slice(position);
}

function newlineOf({ text }: Source): string {
  return text.includes('\r\n') ? '\r\n' : '\n';
}

function indentAt({ text }: Source, { start }: Piece): string {
  return /^[ \t]*/.exec(text.slice(text.lastIndexOf('\n', start) + 1, start))![0];
}

function lineEnd({ text }: Source, { start }: Piece): number {
  return start + text.slice(start).search(/\r?\n|$/);
}

function uneditable(statement: Statement): KeepalivedConfError {
  const problem = `${statement.keyword} comes from a parameter or a loop, or lacks its {, so it cannot be edited`;
  return new KeepalivedConfError(problem, statement);
}
