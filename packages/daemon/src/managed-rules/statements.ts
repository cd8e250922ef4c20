/** A statement outside all braces, or an `include` at any depth. */
export interface Statement {
  /** Up to its first brace. A quoted word keeps its quotes. */
  readonly words: readonly string[];
  /** Offsets in the text, from the first word to the end of the last token. */
  readonly start: number;
  readonly end: number;
}

/** An error at an offset of the text that is being read. */
export class PlacedError extends Error {
  override readonly name = 'PlacedError';
  readonly offset: number;

  constructor(offset: number, message: string) {
    super(message);
    this.offset = offset;
  }
}

/** As in nft's scanner: a comment, a continued line, a string, a word, or one of the signs that matter here. */
const token = /#[^\n]*|\\\n|"[^"]*"|[A-Za-z_.][\w./-]*|[{};\n"\0]/g;
/** After a continued line, nft skips a comment with its line end. */
const stringOrComment = /(?:[ \t]|\\\n)*"|[ \t]*\\\n(?:[ \t]|\\\n)*#/y;
const includeArgument = /(?:[ \t]|\\\n)*("[^"\n]+")/y;

/**
 * Finds what raftwall must know of an nftables file. Everything else is left to nft.
 * @throws {PlacedError} If nft could read the text differently, and so find an `include` that is not reported.
 */
export function* statementsOf(text: string): Generator<Statement> {
  const tokens = new RegExp(token);
  let words: string[] = [];
  let start = 0;
  let end = 0;
  let depth = 0;
  let isHead = true;
  for (let match = tokens.exec(text); match !== null; match = tokens.exec(text)) {
    const { 0: found, index } = match;
    if (found.startsWith('#') || found.startsWith('\\')) continue;
    if (found === '"') throw new PlacedError(index, 'the quotation mark is not closed');
    if (found === '\0') throw new PlacedError(index, 'this is not a text file');
    if (isJoinedInclude(text, found, tokens.lastIndex))
      throw new PlacedError(index, 'include needs a space before it');
    if (found === 'include') {
      const include = includeAt(text, index);
      tokens.lastIndex = include.end;
      yield include;
    } else if (found === '\n' || found === ';') {
      if (depth > 0) continue;
      if (words.length > 0) yield { words, start, end };
      words = [];
      isHead = true;
    } else {
      if (words.length === 0) start = index;
      end = tokens.lastIndex;
      if (found === '{') depth += 1;
      else if (found === '}') depth = Math.max(0, depth - 1);
      isHead &&= depth === 0;
      if (isHead) words.push(found);
    }
  }
  if (words.length > 0) yield { words, start, end };
}

export function withoutComments(text: string): string {
  return text.replace(/("[^"]*")|#[^\n]*/g, '$1');
}

/** nft ends a number or an address at any letter, so it reads `0xfinclude "FILE"` as an include. No other name comes just before a string. */
function isJoinedInclude(text: string, word: string, end: number): boolean {
  if (word === 'include' || !word.endsWith('include')) return false;
  stringOrComment.lastIndex = end;
  return stringOrComment.test(text);
}

function includeAt(text: string, start: number): Statement {
  includeArgument.lastIndex = start + 'include'.length;
  const name = includeArgument.exec(text)?.[1];
  if (name === undefined)
    throw new PlacedError(start, 'include needs a file name in quotation marks');
  return { words: ['include', name], start, end: includeArgument.lastIndex };
}
