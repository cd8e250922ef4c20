import type { Line } from './files.ts';
import { type Form, type Grammar, isKeyword, keepalivedGrammar } from './grammar.ts';
import type { Remarks } from './remarks.ts';
import { secretStart } from './secrets.ts';
import { wordsOf } from './words.ts';

/** A keyword with its arguments, or a line of a list. */
export interface Statement extends Line {
  /** In a list, the first word. */
  readonly keyword: string;
  readonly words: readonly string[];
  readonly body: readonly Statement[];
  /** Its keyword is not known in this block, or it is inside a block that is not known. */
  readonly isUnknown?: boolean;
  /** A brace or a line break may have cut it off from a secret before it. */
  readonly mayBeSecret?: boolean;
}

/** Nests expanded lines into blocks. An unknown block is taken to be from a later keepalived, and ends at its own brace. */
export function statementsOf(lines: readonly Line[], remarks: Remarks): readonly Statement[] {
  const flat = lines.flatMap((line): Statement[] => {
    const { words, isQuoteOpen } = wordsOf(line.text);
    if (isQuoteOpen) remarks.addUnconcealed(line, 'unmatched quote');
    const [keyword, ...rest] = words;
    return keyword === undefined ? [] : [{ ...line, keyword, words: rest, body: [] }];
  });
  return new Nesting(markSecrets(flat, remarks), remarks).block(keepalivedGrammar, null);
}

/** Marks what follows a secret in its line, and what follows a secret's keyword that has no value. */
function markSecrets(flat: readonly Statement[], remarks: Remarks): readonly Statement[] {
  let secret: Statement | undefined;
  return flat.map((it, i) => {
    const isValue = secret === flat[i - 1] && secret?.words.length === 0;
    const mayBeSecret = isValue || (secret?.line === it.line && secret.file === it.file);
    if (secretStart(it.text) !== null) secret = it;
    if (mayBeSecret) remarks.conceal(it);
    return mayBeSecret ? { ...it, mayBeSecret } : it;
  });
}

export function all(statements: readonly Statement[], ...keywords: readonly string[]): Statement[] {
  return statements.filter(({ keyword, isUnknown }) => !isUnknown && keywords.includes(keyword));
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
      } else if (inner === undefined) body.push(this.#unknown(it, head));
      else if (inner !== 'value' || !this.#isAtBrace)
        body.push({ ...it, body: this.#bodyOf(it, inner) });
      else body.push({ ...this.#unknown(it, head), isUnknown: false });
    }
    return body;
  }

  /** For a problem that quotes only the statement's first word. */
  #report(it: Statement, problem: string): void {
    if (isKeyword(it.keyword)) this.#remarks.addUnconcealed(it, problem);
    else this.#remarks.add(it, problem);
  }

  get #isAtBrace(): boolean {
    return this.#flat[this.#next]?.keyword === '{';
  }

  /** Reports a statement, and takes its block if it has one. */
  #unknown(it: Statement, head: Statement | null): Statement {
    if (head?.keyword.startsWith('auth')) this.#remarks.conceal(it);
    this.#report(it, unknownText(it, head, this.#isAtBrace));
    const inside = this.#isAtBrace ? this.#bodyOf(it, 'foreign') : [];
    return { ...it, isUnknown: true, body: inside.map((line) => ({ ...line, isUnknown: true })) };
  }

  #bodyOf(head: Statement, form: Form): readonly Statement[] {
    if (form === 'value') return [];
    const hasBrace = this.#isAtBrace;
    if (hasBrace) this.#next += 1;
    else this.#report(head, `{ is missing after ${head.keyword}`);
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
    if (it === undefined && head !== null) this.#report(head, `${head.keyword} has no closing }`);
    return it;
  }
}

function unknownText({ keyword }: Statement, head: Statement | null, isBlock: boolean): string {
  const name = keyword.replace(/=.*/s, '=');
  if (name.startsWith('$')) return `${name} is not a defined parameter`;
  const where = head === null ? 'outside a block' : `in ${head.keyword}`;
  const hint = /[A-Z]/.test(name) ? ' (keywords are lower case)' : '';
  if (!isBlock) return `keepalived 2.2.7 ignores the unknown keyword ${name} ${where}${hint}`;
  const risk = head ? `. If keepalived does not know it either, its } closes ${head.keyword}` : '';
  return `raftwall skips the unknown block ${name} ${where}${hint}${risk}`;
}
