import type { RulesOrigin } from '@raftwall/admin-api/client';

/** A text for nft that is joined from parts of files, and knows where each line comes from. */
export class Script {
  text = '';
  readonly origins: RulesOrigin[] = [];
  #lines = 0;

  /**
   * The part begins on a new line.
   * @param source the origins of the text that has the part
   * @param firstLine of the part in that text
   */
  add(part: string, source: readonly RulesOrigin[], firstLine: number): void {
    const lines = lineAt(part, part.length);
    const later = source.filter(({ line }) => line > firstLine && line < firstLine + lines);
    for (const it of [originAt(source, firstLine), ...later])
      this.origins.push({ ...it, line: this.#lines + 1 + it.line - firstLine });
    this.text += `${part}\n`;
    this.#lines += lines;
  }

  /** As `FILE:LINE`. nft reports an open brace at the end of its input, which counts as the last line. */
  placeOf(line: number): string {
    return placeIn(this.origins, Math.max(1, Math.min(line, this.#lines)));
  }
}

/** The origins of a text that is one whole file. */
export function wholeFile(file: string): RulesOrigin[] {
  return [{ line: 1, file, fileLine: 1 }];
}

/** As `FILE:LINE`. */
export function placeIn(origins: readonly RulesOrigin[], line: number): string {
  const { file, fileLine } = originAt(origins, line);
  return `${file}:${fileLine}`;
}

function originAt(origins: readonly RulesOrigin[], line: number): RulesOrigin {
  const origin = origins.findLast((it) => it.line <= line) ?? origins[0]!;
  return { line, file: origin.file, fileLine: origin.fileLine + line - origin.line };
}

/** The number of the line that has this offset, from 1. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1))
    line += 1;
  return line;
}
