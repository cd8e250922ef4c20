import { writeSync } from 'node:fs';
import { type Logger, pino } from 'pino';
import pretty from 'pino-pretty';
import type { LogLevel } from '../config/options.ts';
import { withPriority } from './journal.ts';

export type { Logger } from 'pino';

/** What the log needs of the process. */
export interface LoggerOptions {
  readonly level: LogLevel;
  /** Lines for people instead of JSON. */
  readonly isTerminal: boolean;
  /** Each line starts with its priority. Default: false. */
  readonly isJournal?: boolean;
}

const STDERR_FD = 2;
const recentLinesMax = 1_000;
const recentLines: string[] = [];

/** The newest lines of the log, for a bug report. */
export function recentLog(): string {
  return recentLines.join('');
}

function remember(line: string): string {
  if (recentLines.push(line) > recentLinesMax) recentLines.shift();
  return line;
}

/** A log that cannot be written, as on a full disk, loses lines; it must neither end the daemon nor hold it up. */
const standardError = {
  write(line: string): void {
    try {
      writeSync(STDERR_FD, line);
    } catch {
      // There is nowhere to say it.
    }
  },
};

/**
 * The daemon's log: on stderr one JSON line for each event, or readable lines on a terminal. Writing is synchronous, so
 * that the last lines before an exit are not lost.
 */
export function createLogger(
  { level, isTerminal, isJournal = false }: LoggerOptions,
  destination: { write(line: string): void } = standardError,
): Logger {
  const options = {
    level,
    base: null,
    hooks: { streamWrite: remember },
    timestamp: pino.stdTimeFunctions.isoTime,
    // Filters written for release 0.1.0 compare `level` with a number.
    formatters: { level: (levelName: string, level: number) => ({ level, levelName }) },
    serializers: { err: serializeError },
  };
  if (isJournal) {
    const levelOf = (line: string): string => /"levelName":"(\w+)"/.exec(line)?.[1] ?? 'info';
    return pino(options, { write: (line) => destination.write(withPriority(levelOf(line), line)) });
  }
  if (!isTerminal) return pino(options, destination);
  return pino(options, pretty({ destination, colorize: true, ignore: 'levelName' }));
}

/** Only a bug has a stack trace. A full disk, a port in use or a wrong file has a message that says it all. */
function serializeError(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const { stack, raw: _, ...rest } = pino.stdSerializers.err(error);
  return isBug(error) ? { ...rest, stack } : rest;
}

/** Errors of the system have a code, and ours have a class. */
function isBug(error: Error, depth = 0): boolean {
  const isBuiltIn = [TypeError, RangeError, ReferenceError].some((kind) => error instanceof kind);
  if (isBuiltIn || (error.constructor === Error && !('code' in error))) return true;
  return depth < 8 && error.cause instanceof Error && isBug(error.cause, depth + 1);
}
