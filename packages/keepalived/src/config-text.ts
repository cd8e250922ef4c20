/** Where text from the user ends up: in a word of keepalived.conf, or also in the shell command of the liveness script. */
export type KeepalivedTextKind = 'word' | 'shell';

/** With the rest of its statement, it fits into keepalived's line of 1,023 bytes. */
const bytesMax = 800;

/** Quotes protect everything else. keepalived has no escape for these, and replaces its predefined parameters even in quotes. */
const rules: Readonly<Record<KeepalivedTextKind, readonly [RegExp, string]>> = {
  word: [
    /[\p{Cc}"]|\$[{_]|\\$|^[{}]$/u,
    'control characters, ", ${, $_, a final \\ or a lone brace',
  ],
  shell: [/[\p{Cc}"'`$\\]/u, 'control characters, quotes, $ or \\'],
};

/** @returns Null if `text` can be written into keepalived.conf, else a description of the text that can. */
export function keepalivedTextRule(text: string, kind: KeepalivedTextKind): string | null {
  const [forbidden, description] = rules[kind];
  if (!forbidden.test(text) && Buffer.byteLength(text) <= bytesMax) return null;
  return `at most ${bytesMax} bytes without ${description}`;
}

/** Whether keepalived and the shell both take `text` as one word without quotes. */
export function isPlainWord(text: string): boolean {
  return /^[\w./:+-]+$/.test(text) && text.length <= bytesMax;
}
