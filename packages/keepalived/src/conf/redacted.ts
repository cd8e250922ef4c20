import { isKeyword, isList } from './grammar.ts';
import { HIDDEN, secretStart, withoutSecret } from './secrets.ts';
import type { Statement } from './statements.ts';
import { withoutComment } from './words.ts';

/** The statements as keepalived reads them: without comments, parameters, unknown keywords, secrets and the arguments of scripts. */
export function redactedText(statements: readonly Statement[], indent = ''): string {
  return statements
    .filter(
      ({ isUnknown, mayBeSecret, keyword }) => !isUnknown && (!mayBeSecret || isKeyword(keyword)),
    )
    .map(({ keyword, words, body }) => {
      const line = indent + withoutSecret([keyword, ...words].join(' '));
      return body.length === 0
        ? `${line}\n`
        : `${line} {\n${redactedText(body, `${indent}  `)}${indent}}\n`;
    })
    .join('');
}

/** A comment, a brace, or a statement. */
const pieceForm = /[#!].*|[{}]|(?:"[^"]*"|\$\{\w*\}|[^{}#!])+/gs;

/**
 * The lines of one file as it is written. Each is cut off where it may have a secret: also at a comment, at the value of a
 * parameter, at a loop and at an unknown keyword.
 */
export function redactedLines(text: string): readonly string[] {
  let [isContinued, isInList] = [false, false];
  return text.split('\n').map((line) => {
    let end = isContinued ? 0 : null;
    isContinued = withoutComment(line.trimEnd()).endsWith('\\');
    for (const { 0: piece, index } of line.matchAll(pieceForm)) {
      const [head = '', word = '', rest] = /^\s*(?:@\S+\s+)*(?=([^\s"]*)\s*(.?))/.exec(piece) ?? [];
      const start = hiddenFrom(piece.slice(head.length), word, isInList);
      if (start !== null) end ??= index + head.length + start;
      if (word === '}' || isKeyword(word)) isInList = isList(word) && rest === '';
    }
    return end === null ? line : `${line.slice(0, end).replace(/\S$/, '$& ')}${HIDDEN}`;
  });
}

function hiddenFrom(piece: string, word: string, isInList: boolean): number | null {
  if (/^[{}#!]?\s*$/.test(piece)) return null;
  const opening = /^(?:[#!~]|\$\w*=?)/.exec(piece);
  if (opening !== null) return opening[0].length;
  return isInList || isKeyword(word) || /^include\w?$/.test(word) ? secretStart(piece) : 0;
}
