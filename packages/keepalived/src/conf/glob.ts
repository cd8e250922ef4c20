import { lstatSync, opendirSync } from 'node:fs';
import type { Budget } from './limits.ts';
import type { Place } from './remarks.ts';

/**
 * Include patterns as glob(3) reads them. The glob packages of npm add syntax (`**`, `{1..3}`, `+(a)`), order matches differently
 * and cannot bound their work.
 */
export class Glob {
  readonly #budget: Budget;
  readonly #place: Place;

  constructor(budget: Budget, place: Place) {
    this.#budget = budget;
    this.#place = place;
  }

  /** `a{b,c}` gives `ab` and `ac`. */
  alternatives(pattern: string): readonly string[] {
    const commas: number[] = [];
    let [depth, start] = [0, 0];
    for (const { 0: token, index } of pattern.matchAll(/\\.|[{,}]/gs)) {
      if (token === '{' && depth++ === 0) start = index;
      if (token === ',' && depth === 1) commas.push(index);
      if (token !== '}' || depth === 0 || --depth > 0) continue;
      return [start, ...commas].flatMap((from, i) => {
        this.#budget.spend('files', 1, this.#place);
        const choice = pattern.slice(from + 1, commas[i] ?? index);
        return this.alternatives(pattern.slice(0, start) + choice + pattern.slice(index + 1));
      });
    }
    return [pattern];
  }

  /** The existing paths that a pattern without braces matches, in byte order. A relative one starts at `directory`. */
  matches(pattern: string, directory: string): readonly string[] {
    let paths = [pattern.startsWith('/') ? '' : directory];
    for (const part of pattern.split('/').filter((it) => it !== '')) {
      const wildcard = hasWildcard(part) ? wildcardExpression(part) : null;
      this.#budget.spend('entries', paths.length, this.#place);
      paths = paths.flatMap((parent) => {
        if (wildcard === null) return [`${parent}/${part.replace(/\\(.)/gs, '$1')}`];
        const names = this.#names(`${parent}/`).filter((name) => wildcard.test(name));
        return names.map((name) => `${parent}/${name}`);
      });
    }
    return paths.filter((path) => unlessMissing(() => lstatSync(path || '/')) !== null).sort();
  }

  #names(directory: string): readonly string[] {
    const open = unlessMissing(() => opendirSync(directory));
    if (open === null) return [];
    try {
      const names: string[] = [];
      for (let entry = open.readSync(); entry !== null; entry = open.readSync()) {
        this.#budget.spend('entries', 1, this.#place);
        names.push(entry.name);
      }
      return names;
    } finally {
      open.closeSync();
    }
  }
}

export function hasWildcard(pattern: string): boolean {
  return /[*?]|\[.+\]/.test(pattern.replace(/\\./gs, 'x'));
}

/** Other errors are thrown: keepalived runs as root and would read what this process may not. */
function unlessMissing<T>(read: () => T): T | null {
  try {
    return read();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return null;
    throw cause;
  }
}

const classes: Readonly<Record<string, string>> = {
  alnum: 'A-Za-z0-9',
  alpha: 'A-Za-z',
  blank: ' \\t',
  cntrl: '\\0-\\x1f\\x7f',
  digit: '0-9',
  graph: '!-~',
  lower: 'a-z',
  print: ' -~',
  punct: '!-/:-@\\[-`{-~',
  space: ' \\t-\\r',
  upper: 'A-Z',
  xdigit: '0-9A-Fa-f',
};

/** Matches the names in a directory as one part of a pattern does. */
export function wildcardExpression(part: string): RegExp {
  const pieces = [''];
  for (const [token, not, set] of part.matchAll(/\[([!^]?)(\]?(?:\[:\w+:\]|[^\]])*)\]|\\?./gs)) {
    if (token === '*') pieces.push('');
    else if (set !== undefined) pieces.push(`${pieces.pop()}[${not ? '^' : ''}${setOf(set)}]`);
    else pieces.push(pieces.pop() + (token === '?' ? '.' : literal(token.slice(-1))));
  }
  // A lookahead never backtracks, so that many stars take no exponential time.
  const source = pieces.map((piece, i) => {
    if (i === 0) return piece;
    return i === pieces.length - 1 ? `.*${piece}` : `(?=(.*?${piece}))\\${i}`;
  });
  return new RegExp(`^${part.startsWith('.') ? '' : '(?!\\.)'}${source.join('')}$`, 's');
}

function setOf(set: string): string {
  return set.replace(/\[:(\w+):\]|(.)-(.)|./gs, (token, name?: string, from = '', to = '') => {
    if (name !== undefined) return Object.hasOwn(classes, name) ? `${classes[name]}` : '';
    if (from === '') return literal(token);
    return from <= to ? `${literal(from)}-${literal(to)}` : '';
  });
}

function literal(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
