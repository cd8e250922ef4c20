export const HIDDEN = '(hidden)';

/** They count anywhere in a line and in any case, because a password is as secret in a line that keepalived misreads. */
const secretWord =
  /auth.?(?:pass|type)|(?<![a-z])(?:pass(?:word|wd|phrase)?|secret|token|key|psk|hex(?=:))(?![a-z])|(?<![\w/-])(?:path|digest|email|payload|smtp_helo_name)(?=[\s"])/i;
/** A keyword and its program, before the arguments. */
const command =
  /(?<![\w/-])(?:(?!vrrp_script|track_)\w*script|notify(?!_priority|_fifo\b)\w*|quorum_(?:up|down)|misc_path)(?=[\s"'])[\s"']+(?:\/[\w./+-]+)?/i;
const harmless = /^\s*auth_type\s+(?:PASS|AH)\s*$/;

/** Where a password, a key or the arguments of a script may begin in a statement; null if it has none. */
export function secretStart(text: string): number | null {
  if (harmless.test(text)) return null;
  const [word, program] = [secretWord, command].map((form) => {
    const match = form.exec(text);
    return match === null ? Number.POSITIVE_INFINITY : match.index + match[0].length;
  }) as [number, number];
  const start = Math.min(word, /[^\s"']/.test(text.slice(program)) ? program : word);
  return Number.isFinite(start) ? start : null;
}

/** The part of a statement that may be shown. */
export function withoutSecret(text: string): string {
  const start = secretStart(text);
  return start === null ? text : `${text.slice(0, start)} ${HIDDEN}`;
}
