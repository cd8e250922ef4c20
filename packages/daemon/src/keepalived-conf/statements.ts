import type { Line } from './files.ts';
import { type Form, type Grammar, keepalivedGrammar } from './grammar.ts';
import type { Remarks } from './remarks.ts';
import { wordsOf } from './words.ts';

/** A keyword with its arguments, or a line of a list. */
export interface Statement extends Line {
  /** In a list, the first word. */
  readonly keyword: string;
  readonly words: readonly string[];
  readonly body: readonly Statement[];
}

/** Nests expanded lines into blocks. As in keepalived, keywords open blocks and braces do not, so a typo has the same effects. */
export function statementsOf(lines: readonly Line[], remarks: Remarks): readonly Statement[] {
  const flat = lines.flatMap((line): Statement[] => {
    const { words, isQuoteOpen } = wordsOf(line.text);
    if (isQuoteOpen) remarks.add(line, `unmatched quote in ${line.text}`);
    const [keyword, ...rest] = words;
    return keyword === undefined ? [] : [{ ...line, keyword, words: rest, body: [] }];
  });
  return new Nesting(flat, remarks).block(keepalivedGrammar, null);
}

export function all(statements: readonly Statement[], ...keywords: readonly string[]): Statement[] {
  return statements.filter(({ keyword }) => keywords.includes(keyword));
}

/** The statements, each followed by all that are inside it. */
export function descendants(statements: readonly Statement[]): readonly Statement[] {
  return statements.flatMap((it) => [it, ...descendants(it.body)]);
}

class Nesting {
  readonly #flat: readonly Statement[];
  readonly #remarks: Remarks;
  #next = 0;

  constructor(flat: readonly Statement[], remarks: Remarks) {
    this.#flat = flat;
    this.#remarks = remarks;
  }

  /** The statements up to the brace that closes `head`, or to the end if it is null. */
  block(form: Grammar | 'list', head: Statement | null): readonly Statement[] {
    const body: Statement[] = [];
    for (let it = this.#take(head); it !== undefined; it = this.#take(head)) {
      if (it.keyword === '}' && head !== null) break;
      const inner = form === 'list' ? 'value' : form.get(it.keyword);
      if (it.keyword === '{' || it.keyword === '}') {
        const effect = it.keyword === '{' && head ? `, and its } closes ${head.keyword}` : '';
        this.#remarks.add(it, `keepalived ignores this ${it.keyword}${effect}`);
      } else if (inner !== undefined) body.push({ ...it, body: this.#bodyOf(it, inner) });
      else this.#remarks.add(it, unknownKeyword(it, head));
    }
    return body;
  }

  #bodyOf(head: Statement, form: Form): readonly Statement[] {
    if (form === 'value') return [];
    const hasBrace = this.#flat[this.#next]?.keyword === '{';
    if (hasBrace) this.#next += 1;
    else this.#remarks.add(head, `{ is missing after ${head.keyword}`);
    if (form === 'list' && head.words.length > 0) {
      this.#remarks.add(head, `keepalived ignores ${head.words.join(' ')} after ${head.keyword}`);
    }
    if (form !== 'foreign') return this.block(form, head);
    // Without a grammar, its statements are not nested.
    const start = this.#next;
    for (let depth = hasBrace ? 1 : 0; depth > 0; ) {
      const keyword = this.#take(head)?.keyword;
      if (keyword === undefined) break;
      depth += Number(keyword === '{') - Number(keyword === '}');
    }
    return this.#flat.slice(start, this.#next).filter(({ keyword }) => !/^[{}]$/.test(keyword));
  }

  #take(head: Statement | null): Statement | undefined {
    const it = this.#flat[this.#next++];
    if (it === undefined && head !== null)
      this.#remarks.add(head, `${head.keyword} has no closing }`);
    return it;
  }
}

function unknownKeyword({ keyword }: Statement, head: Statement | null): string {
  if (keyword.startsWith('$')) return `${keyword} is not a defined parameter`;
  const where = head === null ? 'outside a block' : `in ${head.keyword}`;
  const hint = /[A-Z]/.test(keyword) ? ' (keywords are lower case)' : '';
  return `keepalived 2.2.7 ignores the unknown keyword ${keyword} ${where}${hint}`;
}
