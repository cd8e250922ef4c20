/** A `~SEQ` or `~LST`: the rest of its line is read once for each row. */
export interface Loop {
  readonly names: readonly string[];
  /** The values of `names`. A sequence makes them on demand. */
  readonly rows: Iterable<readonly string[]>;
  readonly body: string;
}

/**
 * @param substitute Replaces parameters in the bounds of a sequence.
 * @returns Null if the loop is invalid.
 */
export function parseLoop(line: string, substitute: (text: string) => string): Loop | null {
  const [, kind, head = '', body = ''] = /^~(SEQx?|LST)[ \t]*\(([^)]*)\)(.*)$/s.exec(line) ?? [];
  if (kind === undefined) return null;
  const loop = kind === 'LST' ? listOf(head) : sequenceOf(head, kind === 'SEQx', substitute);
  return loop === null ? null : { ...loop, body };
}

type Head = Omit<Loop, 'body'>;

/** `NAME, [START, [STEP,]] END` */
function sequenceOf(
  head: string,
  isHex: boolean,
  substitute: (text: string) => string,
): Head | null {
  const [name = '', ...bounds] = head.split(',').map((it) => it.trim());
  const numbers = substitute(bounds.join(',')).split(',').map(integerOf);
  if (name === '' || bounds.length === 0 || numbers.length > 3) return null;
  if (numbers.some(Number.isNaN)) return null;
  const end = numbers.pop() ?? 0;
  const [start = end < 0 ? -1 : 1, step = directionOf(start, end, numbers.length === 0)] = numbers;
  if (step === 0 || (end - start) * step < 0 || (isHex && Math.min(start, end) < 0)) return null;
  function* rows(): Iterable<readonly string[]> {
    for (let n = start; (end - n) * step >= 0; n += step) yield [n.toString(isHex ? 16 : 10)];
  }
  return { names: [name], rows: rows() };
}

function directionOf(start: number, end: number, isStartImplied: boolean): number {
  return (isStartImplied ? end > 0 : start <= end) ? 1 : -1;
}

/** As in C: `0x10` and `020` are 16. */
function integerOf(text: string): number {
  const [, sign, digits] = /^([+-]?)(0x[\da-f]+|0[0-7]*|[1-9]\d*|)$/i.exec(text.trim()) ?? [];
  if (digits === undefined) return Number.NaN;
  const value = /^0\d/.test(digits) ? Number.parseInt(digits, 8) : Number(digits);
  return (sign === '-' ? -1 : 1) * Math.min(value, Number.MAX_SAFE_INTEGER);
}

/** `NAME, VALUE, ...` or `{NAME, NAME}, {VALUE, VALUE}, ...` */
function listOf(head: string): Head | null {
  const text = `${head},`;
  const items = [...text.matchAll(/(?:[ \t]*\{([^{}]*)\}[ \t]*|([^{},]*)),/gy)];
  const [names, ...rows] = items.map(([, set, single]) =>
    (set ?? single ?? '').split(',').map((it) => it.trim()),
  );
  const isWhole = items.map(([item]) => item).join('') === text;
  if (!isWhole || names === undefined || rows.length === 0) return null;
  const isValid = (row: readonly string[]): boolean =>
    row.length <= names.length && !row.some((it) => /[ \t]/.test(it));
  return [names, ...rows].every(isValid) ? { names, rows } : null;
}
