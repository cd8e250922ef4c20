// An element of a set or a map, as nft lists it and reads it.

export interface SetElement {
  /** The fields of a concatenation are joined by ` . `. */
  readonly key: string;
  /** Its timeout, comment, counter and limit. Empty, or with a leading space. */
  readonly options: string;
  /** Empty in a set. */
  readonly value: string;
  /** When it expires, by `uptimeMs`; null if it is permanent, or if its timeout begins with the load. */
  readonly expiresMs: number | null;
}

const word = '(?:"[^"]*"|[^\\s"])+';
const elementParts = new RegExp(
  `^(${word}(?: \\. ${word})*)((?: (?!: )${word})*)(?: : (.*))?$`,
  's',
);
/** The first branch passes over a comment. */
const expiry = /"[^"]*"| expires (\w+)/g;
const unitsMs: Readonly<Record<string, number>> = {
  d: 86_400_000,
  h: 3_600_000,
  m: 60_000,
  s: 1_000,
  ms: 1,
};

/** All processes of one boot share this clock. */
export function uptimeMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

/** @param list the text between the braces of `elements = { }` @param atMs when nft has listed it */
export function* elementsIn(list: string, atMs: number): Generator<SetElement> {
  for (const [found] of list.matchAll(/(?:[^",]+|"[^"]*")+/g)) {
    const text = found.trim();
    const [, key = text, listed = '', value = ''] = elementParts.exec(text) ?? [];
    let expiresMs: number | null = null;
    const options = listed.replace(expiry, (whole, left?: string) => {
      if (left === undefined) return whole;
      expiresMs = atMs + durationMs(left);
      return '';
    });
    yield { key, options, value, expiresMs };
  }
}

/** @returns null if it has expired */
export function elementText(element: SetElement, nowMs: number): string | null {
  const { key, options, value, expiresMs } = element;
  if (expiresMs !== null && expiresMs <= nowMs) return null;
  const expires = expiresMs === null ? '' : ` expires ${durationText(expiresMs - nowMs)}`;
  return `${key}${options}${expires}${value === '' ? '' : ` : ${value}`}`;
}

/** The element without its counter, limit or quota. */
export function withoutStatements(element: SetElement): SetElement {
  return { ...element, options: /(?: timeout | comment ).*/s.exec(element.options)?.[0] ?? '' };
}

/** For an element that has no timeout of its own. */
export function withOwnTimeout(element: SetElement, timeout: string): SetElement {
  const [, statements = '', comment = ''] = /^(.*?)( comment .*)?$/s.exec(element.options)!;
  if (statements.includes(' timeout ')) return element;
  return { ...element, options: `${statements} timeout ${timeout}${comment}` };
}

export function isPermanent({ options, expiresMs }: SetElement): boolean {
  return expiresMs === null && !/^[^"]* timeout /.test(options);
}

export function asPermanent(element: SetElement): SetElement {
  return {
    ...element,
    expiresMs: null,
    options: element.options.replace(/^([^"]*) timeout \w+/, '$1'),
  };
}

/** Equal for two elements that differ only in what time and packets change. */
export function identityOf({ key, options, value }: SetElement): string {
  return `${key}${options.replace(/ counter packets \d+ bytes \d+| used \d+ \w+/g, '')} : ${value}`;
}

export function fieldsOf(key: string): string[] {
  return key.includes(' ') ? key.match(new RegExp(word, 'g'))!.filter((it) => it !== '.') : [key];
}

function durationMs(text: string): number {
  const parts = [...text.matchAll(/(\d+)(ms|[dhms])/g)];
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitsMs[unit!]!, 0);
}

/** nft refuses a large number of one unit. */
function durationText(ms: number): string {
  const days = Math.floor(ms / unitsMs['d']!);
  const restMs = ms % unitsMs['d']!;
  return `${days}d${Math.floor(restMs / 1_000)}s${restMs % 1_000}ms`;
}
