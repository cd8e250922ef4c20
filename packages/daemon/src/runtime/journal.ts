import { fstatSync } from 'node:fs';

/** The priorities of syslog(3), by pino's level names. */
const priorities: Readonly<Record<string, number>> = { fatal: 2, error: 3, warn: 4, info: 6 };
const debugPriority = 7;

/** Whether stderr is the journal. The variable alone proves nothing: a child process with another stderr inherits it. */
export function isJournal(): boolean {
  const { dev, ino } = fstatSync(2, { bigint: true });
  const { JOURNAL_STREAM } = process.env;
  return JOURNAL_STREAM === `${dev}:${ino}`;
}

/** Puts the prefix of sd-daemon(3) before each line. journald removes it. */
export function withPriority(levelName: string, lines: string): string {
  const prefix = `<${priorities[levelName] ?? debugPriority}>`;
  return prefix + lines.replace(/\n(?!$)/g, `\n${prefix}`);
}

/** Writes to stderr while there is no logger. */
export function printProblem(levelName: 'warn' | 'error', text: string): void {
  process.stderr.write(`${isJournal() ? withPriority(levelName, text) : text}\n`);
}
