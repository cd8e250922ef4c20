/** Text of a manual page in the macros of man(7), built part by part. */
export class ManPage {
  readonly #lines: string[];

  /** @param name Of the program. */
  constructor(name: string, section: number) {
    this.#lines = [`.TH ${name.toUpperCase()} ${section} "" raftwall "raftwall manual"`];
  }

  section(title: string): this {
    this.#lines.push(`.SH ${quoted(title.toUpperCase())}`);
    return this;
  }

  subsection(title: string): this {
    this.#lines.push(`.SS ${quoted(title)}`);
    return this;
  }

  /** @param bold Stands before it in bold. */
  paragraph(text: string, bold = ''): this {
    this.#lines.push('.PP', ...(bold === '' ? [] : [`.B ${escaped(bold)}`]), line(text));
    return this;
  }

  /** What a name such as an option means. */
  entry(name: string, meaning: string): this {
    this.#lines.push('.TP', `.B ${escaped(name)}`, line(meaning));
    return this;
  }

  toString(): string {
    return `${this.#lines.join('\n')}\n`;
  }
}

/** In roff a backslash begins an escape, and a plain minus may be set as a hyphen, which nobody can paste. */
function escaped(text: string): string {
  return text.replaceAll('\\', '\\e').replaceAll('-', '\\-');
}

/** A line that begins like a macro is none. */
function line(text: string): string {
  return escaped(text).replace(/^[.']/, '\\&$&');
}

function quoted(title: string): string {
  return `"${escaped(title).replaceAll('"', '\\(dq')}"`;
}
