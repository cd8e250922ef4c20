/** Removes spaces and tabs at both ends. Other Unicode spaces are part of a word for keepalived. */
export function trimBlanks(text: string): string {
  let end = text.length;
  while (text[end - 1] === ' ' || text[end - 1] === '\t') end -= 1;
  return text.slice(0, end).replace(/^[ \t]+/, '');
}

/** Removes a `#` or `!` comment outside double quotes. A backslash that continues the line is kept, even after a comment. */
export function withoutComment(line: string): string {
  let text = '';
  let [isQuoted, isComment] = [false, false];
  for (const [token] of line.matchAll(/\\.?|["#!]|[^\\"#!]+/gs)) {
    if (token === '\\') return `${trimBlanks(text)}\\`;
    if (token === '"') isQuoted = !isQuoted;
    isComment ||= !isQuoted && (token === '#' || token === '!');
    if (isComment) continue;
    text += !isQuoted && (token === '\\#' || token === '\\!') ? token.slice(1) : token;
  }
  return trimBlanks(text);
}

/** Cuts off the first statement. A brace outside double quotes is a statement of its own. */
export function firstStatement(line: string): readonly [statement: string, rest: string] {
  const length = /^(?:[{}]|(?:[^{}"]|"[^"]*(?:"|$))*)/.exec(line)?.[0].length ?? 0;
  return [trimBlanks(line.slice(0, length)), trimBlanks(line.slice(length))];
}

/** The words of a statement. keepalived drops everything from an unmatched quote on. */
export function wordsOf(text: string): { words: readonly string[]; isQuoteOpen: boolean } {
  const words: string[] = [];
  for (const [token, quoted] of text.matchAll(/"([^"]*)"|"|[^ \t-\r"]+/g)) {
    if (token === '"') return { words, isQuoteOpen: true };
    words.push(quoted ?? token);
  }
  return { words, isQuoteOpen: false };
}

const namedEscapes: Readonly<Record<string, number>> = {
  a: 7,
  b: 8,
  t: 9,
  n: 10,
  v: 11,
  f: 12,
  r: 13,
  E: 27,
};

/** The words of a script statement, which also knows single quotes and backslash escapes. Null: a quote is unmatched. */
export function scriptWordsOf(text: string): readonly string[] | null {
  const words: string[] = [];
  let word: string | null = null;
  let quote: string | null = null;
  for (const [token, escaped] of text.matchAll(/\\(x[\da-fA-F]+|[0-7]{1,3}|c.|.)|./gs)) {
    if (token === quote) quote = null;
    else if (quote === null && /^[ \t-\r]$/.test(token)) {
      if (word !== null) words.push(word);
      word = null;
    } else if (quote === null && /^["']$/.test(token)) [quote, word] = [token, word ?? ''];
    else word = (word ?? '') + (escaped === undefined ? token : unescaped(escaped));
  }
  if (word !== null) words.push(word);
  return quote === null ? words : null;
}

function unescaped(code: string): string {
  if (/^x./.test(code)) return String.fromCharCode(Number.parseInt(code.slice(1).slice(-2), 16));
  if (/^[0-7]/.test(code)) return String.fromCharCode(Number.parseInt(code, 8) & 0xff);
  if (/^c./.test(code)) return String.fromCharCode(code.charCodeAt(1) & 0x1f);
  const named = namedEscapes[code];
  return named === undefined ? code : String.fromCharCode(named);
}
