// What the header of a listed set shows.

export function hasRanges(header: string): boolean {
  return /^\t\tflags .*\binterval\b/m.test(header);
}

/** The elements of one may be elements of the other. Only nft knows the type of a `typeof`, so it decides about those. */
export function hasSameType(header: string, other: string): boolean {
  const [a, b] = [typeOf(header), typeOf(other)];
  const shapeOf = (type: string): string => type.match(/ [.:] /g)?.join('') ?? '';
  const isDerived = [a, b].some((it) => it.includes('typeof '));
  return isDerived ? shapeOf(a) === shapeOf(b) : a === b;
}

export function mergesRanges(header: string): boolean {
  return header.includes('\t\tauto-merge');
}

/** The kernel does not delete a chain or an object while an element refers to it. */
export function refersToObjects(header: string): boolean {
  return / : (verdict|counter|quota|limit|secmark|synproxy|ct[ _]\w+)$/.test(typeOf(header));
}

export function hasInterfaceIndexes(header: string): boolean {
  return /\b(iface_index|[io]if)\b/.test(typeOf(header));
}

/** The statements, such as a counter, that decide which ones an element may have. */
export function statementsIn(header: string): string {
  return header.match(/^\t\t(?:counter|limit|quota|last|ct count)\b.*|\bdynamic\b/gm)?.join() ?? '';
}

/** Of the elements without one of their own; null if they are permanent. */
export function defaultTimeoutOf(header: string): string | null {
  return /^\t\ttimeout (\w+)/m.exec(header)?.[1] ?? null;
}

function typeOf(header: string): string {
  return /^\t\ttype.*/m.exec(header)?.[0] ?? '';
}
