import { plainText } from '@raftwall/replicator';

/** One side of a comparison. */
export interface Side {
  /** The members that have it. */
  readonly name: string;
  /** Of a `Listing`. */
  readonly digest: string;
  readonly fetch: (digest: string) => Promise<string | null>;
}

export interface LineDifference {
  /** Whole sentences. */
  readonly text: string;
  /** The right side surely has no line that the left one lacks. */
  readonly isSubset: boolean;
  /** The fetched lines that only one side has. */
  readonly lines: readonly string[];
}

/** Of each side. */
const chunksMax = 32;
const shownLinesMax = 3;
const shownLengthMax = 200;

/** Fetches the chunks that differ, and shows the first differing lines. @returns null if a side did not send them */
export async function lineDifference(
  left: Side,
  right: Side,
  isShown: (line: string) => boolean = () => true,
): Promise<LineDifference | null> {
  const [leftChunks, rightChunks] = await Promise.all(
    [left, right].map((it) => linesOf(it, it.digest ? [it.digest] : [])),
  );
  if (!leftChunks || !rightChunks) return null;
  const [leftOwn, rightOwn] = [without(leftChunks, rightChunks), without(rightChunks, leftChunks)];
  const [leftLines, rightLines] = await Promise.all([
    linesOf(left, leftOwn),
    linesOf(right, rightOwn),
  ]);
  if (!leftLines || !rightLines) return null;
  const [isLeftWhole, isRightWhole] = [leftOwn.length <= chunksMax, rightOwn.length <= chunksMax];
  // A line may be in a chunk that was not fetched.
  const onlyLeft = isRightWhole ? without(leftLines, rightLines).filter(isShown) : [];
  const onlyRight = isLeftWhole ? without(rightLines, leftLines).filter(isShown) : [];
  const isSubset =
    rightOwn.length === 0 || (isRightWhole && without(rightLines, leftLines).length === 0);
  const sentences = [
    ...onlyText(left, onlyLeft, onlyRight, isLeftWhole),
    ...onlyText(right, onlyRight, onlyLeft, isRightWhole),
  ];
  if (sentences.length > 0)
    return { text: sentences.join(' '), isSubset, lines: [...onlyLeft, ...onlyRight] };
  const at = firstMismatch(leftChunks, rightChunks);
  const [first, second] = await Promise.all([
    linesOf(left, leftChunks.slice(at, at + 1)),
    linesOf(right, rightChunks.slice(at, at + 1)),
  ]);
  if (!first || !second) return null;
  const line = firstMismatch(first, second);
  const what = isLeftWhole && isRightWhole ? 'The order differs' : 'Many lines differ';
  return {
    text: `${what}, first at ${shown(first[line])} on ${left.name} and ${shown(second[line])} on ${right.name}.`,
    isSubset,
    lines: [],
  };
}

async function linesOf({ fetch }: Side, digests: readonly string[]): Promise<string[] | null> {
  const texts = await Promise.all(digests.slice(0, chunksMax).map((it) => fetch(it)));
  return texts.includes(null) ? null : texts.flatMap((it) => it!.split('\n'));
}

/** Each line of `others` cancels one equal line. */
function without(lines: readonly string[], others: readonly string[]): string[] {
  const counts = new Map<string, number>();
  for (const line of others) counts.set(line, (counts.get(line) ?? 0) + 1);
  return lines.filter((line) => {
    const count = counts.get(line) ?? 0;
    counts.set(line, count - 1);
    return count <= 0;
  });
}

function firstMismatch(left: readonly string[], right: readonly string[]): number {
  const at = left.findIndex((it, position) => it !== right[position]);
  return at < 0 ? left.length : at;
}

function onlyText(
  { name }: Side,
  lines: readonly string[],
  others: readonly string[],
  isWhole: boolean,
): string[] {
  if (lines.length === 0) return [];
  const rest = lines.length - shownLinesMax;
  const more = rest > 0 ? ` and ${isWhole ? '' : 'at least '}${rest} more` : '';
  const texts = lines.slice(0, shownLinesMax).map((it, at) => shown(withoutCommon(it, others[at])));
  return [`Only on ${name}: ${texts.join(', ')}${more}.`];
}

/** Shortens a long common beginning, so that the difference is shown. */
function withoutCommon(line: string, other = ''): string {
  const at = firstMismatch(line.split(''), other.split(''));
  const kept = shownLengthMax / 4;
  return line.length > shownLengthMax && at > 3 * kept
    ? `${line.slice(0, kept)}...${line.slice(at - kept)}`
    : line;
}

function shown(line: string | undefined): string {
  if (line === undefined) return 'the end';
  return `\`${plainText(line.slice(0, shownLengthMax))}${line.length > shownLengthMax ? '...' : ''}\``;
}
