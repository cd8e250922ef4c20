/** The lines from here on come from one file. */
interface Origin {
  /** In the script, from 1. */
  readonly line: number;
  readonly file: string;
  readonly fileLine: number;
}

/** A text for nft that is joined from parts of files, and knows where each line comes from. */
export class Script {
  text = '';
  #origins: Origin[] = [];
  #lines = 0;

  /** The part begins on a new line. */
  add(part: string, file: string, fileLine = 1): void {
    this.#origins.push({ line: this.#lines + 1, file, fileLine });
    this.text += `${part}\n`;
    this.#lines += lineAt(part, part.length);
  }

  /** As `FILE:LINE`. nft reports an open brace at the end of its input, which counts as the last line. */
  placeOf(line: number): string {
    const shown = Math.max(1, Math.min(line, this.#lines));
    const origin = this.#origins.findLast((it) => it.line <= shown)!;
    return `${origin.file}:${origin.fileLine + shown - origin.line}`;
  }
}

/** The number of the line that has this offset, from 1. */
export function lineAt(text: string, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1))
    line += 1;
  return line;
}
