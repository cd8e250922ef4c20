import { AlternateScreen, type Screen } from './screen.ts';
import { StandardOutput } from './standard-output.ts';

/** Where a command writes. */
export interface Terminal {
  /** Resolves when it is written. Rejects when it cannot be, as on a full disk or when the reader has gone (EPIPE). */
  out(text: string): Promise<void>;
  err(text: string): void;
  /** Whether stdout is read by a person; only then there are colours. */
  readonly isInteractive: boolean;
  /** To draw on; null where stdout is no terminal. */
  readonly screen: Screen | null;
  /** Aborted when the reader of stdout has gone or the person interrupts; until a command asks for it, an interrupt ends the process. */
  readonly stopped: AbortSignal;
}

export type Style = 'good' | 'bad' | 'warn' | 'dim' | 'bold';

const CODES: Readonly<Record<Style, number>> = { good: 32, bad: 31, warn: 33, dim: 2, bold: 1 };

/** Colours for terminals, nothing for all else. */
export function styled(terminal: Pick<Terminal, 'isInteractive'>, style: Style, text: string) {
  return terminal.isInteractive ? `\u001b[${CODES[style]}m${text}\u001b[0m` : text;
}

/** The terminal of this process. */
export function processTerminal(environment: NodeJS.ProcessEnv): Terminal {
  const stopped = new AbortController();
  const stop = () => stopped.abort();
  const output = new StandardOutput(stop);
  const { terminal } = output;
  let hearsInterrupt = false;
  return {
    isInteractive: terminal !== null && !environment['NO_COLOR'],
    screen: terminal && new AlternateScreen(terminal, stop),
    get stopped() {
      if (!hearsInterrupt) process.once('SIGINT', stop);
      hearsInterrupt = true;
      return stopped.signal;
    },
    err: (text) => void process.stderr.write(text),
    out: (text) => output.write(text),
  };
}
