/** A line of keepalived.conf or of a file that it includes. */
export interface Place {
  readonly file: string;
  readonly line: number;
}

/** Something that keepalived ignores, or reads differently from how it was probably meant. */
export interface Remark {
  /** Begins with the file and line. */
  readonly text: string;
  /** `error`: the result is that of the repaired file, which keepalived does not see. */
  readonly severity: 'warning' | 'error';
}

/** Thrown when a file cannot be read or exceeds a limit; the message names the place. */
export class KeepalivedConfError extends Error {
  override readonly name = 'KeepalivedConfError';

  constructor(message: string, place: Place | null, options?: ErrorOptions) {
    super(visible(place === null ? message : `${placeText(place)}: ${message}`), options);
  }
}

const warningsMax = 100;
const concealedProblem =
  'keepalived ignores or misreads a part of this line, which is not shown because it may have a secret';

/** Collects remarks. A line that a loop repeats is reported once. */
export class Remarks {
  readonly #remarks = new Map<string, Remark['severity']>();
  readonly #concealed = new Set<string>();
  #unlisted = 0;

  /** From now on, remarks quote nothing from this line. */
  conceal(place: Place): void {
    this.#concealed.add(placeText(place));
  }

  add(place: Place, problem: string, severity: Remark['severity'] = 'warning'): void {
    this.addUnconcealed(
      place,
      this.#concealed.has(placeText(place)) ? concealedProblem : problem,
      severity,
    );
  }

  /** For a problem that quotes only keywords. */
  addUnconcealed(place: Place, problem: string, severity: Remark['severity'] = 'warning'): void {
    if (severity === 'warning' && this.#remarks.size >= warningsMax) this.#unlisted += 1;
    else this.#remarks.set(visible(`${placeText(place)}: ${problem}`), severity);
  }

  list(): readonly Remark[] {
    const remarks = Array.from(this.#remarks, ([text, severity]) => ({ text, severity }));
    remarks.sort((left, right) => left.text.localeCompare(right.text, 'en', { numeric: true }));
    if (this.#unlisted === 0) return remarks;
    return [
      ...remarks,
      { text: `${this.#unlisted} more problems are not listed`, severity: 'warning' },
    ];
  }
}

export function placeText({ file, line }: Place): string {
  return `${file}:${line}`;
}

/** Spells out control characters and unusual spaces, so that text stays on one line and typos can be seen. */
export function visible(text: string): string {
  return text.replace(/(?! )[\p{C}\p{Z}]/gu, (it) => `\\u{${it.codePointAt(0)?.toString(16)}}`);
}
