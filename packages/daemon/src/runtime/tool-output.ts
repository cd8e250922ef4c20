import { type ExecFileException, execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';

/** Forking blocks the event loop, about 10 ms per 100 MiB of memory. The pause after each fork is so many times as long. */
const pauseAfterFork = 4;
const defaultTimeoutMs = 30_000;
const outputBytesMax = 64 * 1024 * 1024;
/** Node.js gives a child a socket as its input, which nft 1.0.9 refuses. A here-document is a pipe or a file. */
const withPlainInput = 'exec "$0" "$@" <<END\n$(cat)\nEND';
/** The shell's exit status for a missing program. */
const notFound = 127;

export interface ToolOutput {
  /** Empty after an error. */
  readonly text: string;
  readonly error: string | null;
  readonly isMissing: boolean;
  readonly stderr?: string;
}

export interface ToolOptions {
  readonly signal?: AbortSignal | undefined;
  readonly input?: string;
  readonly cwd?: string | undefined;
  /** Default: 30,000. */
  readonly timeoutMs?: number;
  /** Of the program's address space. It needs `input`. */
  readonly memoryMiBMax?: number;
  /** Added to its environment. */
  readonly variables?: Readonly<Record<string, string>>;
}

/** A service's PATH may lack the directories of the tools. Their output is parsed, so it must not be translated. */
export function toolEnvironment(): NodeJS.ProcessEnv {
  return { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`, LC_ALL: 'C' };
}

/** Runs a program that lists rules or sets. */
export async function toolOutput(
  file: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<ToolOutput> {
  const startMs = performance.now();
  const [result] = await Promise.all([
    runTool(file, args, { signal }),
    delay(pauseAfterFork * (performance.now() - startMs)),
  ]);
  return result;
}

export function runTool(
  file: string,
  args: readonly string[],
  { signal, input, cwd, timeoutMs = defaultTimeoutMs, memoryMiBMax, variables }: ToolOptions = {},
): Promise<ToolOutput> {
  const env = { ...toolEnvironment(), ...variables };
  const limit = memoryMiBMax === undefined ? '' : `ulimit -v ${memoryMiBMax * 1_024}; `;
  const isFed = input !== undefined;
  return new Promise((resolve) => {
    const child = execFile(
      isFed ? '/bin/sh' : file,
      isFed ? ['-c', limit + withPlainInput, file, ...args] : args,
      { timeout: timeoutMs, maxBuffer: outputBytesMax, env, signal, cwd },
      (failure, text, stderr) => {
        if (failure === null) return resolve({ text, error: null, isMissing: false, stderr });
        const isMissing = failure.code === (isFed ? notFound : 'ENOENT');
        const reason = /^[^#\n].*/m.exec(stderr)?.[0] ?? silentReason(failure, timeoutMs);
        resolve({
          text: '',
          error: isMissing ? `${file} is not installed` : `${file} failed: ${reason}`,
          isMissing,
          stderr,
        });
      },
    );
    // A program that exits early reports its own error.
    child.stdin?.on('error', () => undefined).end(input);
  });
}

function silentReason(
  { code, killed, signal, message }: ExecFileException,
  timeoutMs: number,
): string {
  if (typeof code === 'string') return message;
  return killed ? `it did not finish within ${timeoutMs} ms` : `it exited with ${code ?? signal}`;
}
