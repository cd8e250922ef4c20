import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { CommandError } from './errors.ts';

const lineLengthMax = 4_096;

/** Input after the last line that was read. A script may send all its answers at once. */
let unread = '';

/** @throws {CommandError} Unless the answer is yes. */
export async function confirm(write: (text: string) => void): Promise<void> {
  write('Continue? [y/N] ');
  if (/^\s*y(es)?\s*$/i.test(await readLine())) return;
  throw new CommandError('not confirmed, so nothing was changed', 'Answer y, or add --yes.');
}

/** The next line of standard input; empty at its end. @throws {CommandError} If the line is too long. */
export async function readLine(): Promise<string> {
  while (!unread.includes('\n') && unread.length <= lineLengthMax) {
    unread += (await readChunk()) ?? '\n';
  }
  const [line = ''] = unread.split('\n', 1);
  if (line.length > lineLengthMax) {
    const problem = `a line of standard input has more than ${lineLengthMax} characters`;
    throw new CommandError(problem, 'Nothing was changed. Check the input of the command.');
  }
  unread = unread.slice(line.length + 1);
  return line;
}

/** While `ask` runs, a terminal does not show what is typed. After Ctrl-C, Node.js restores the terminal itself. */
export async function withoutEcho<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
  if (!process.stdin.isTTY) return await ask();
  stty('-echo', 'echonl');
  try {
    return await ask();
  } finally {
    stty('echo', '-echonl');
  }
}

function stty(...settings: readonly string[]): void {
  spawnSync('stty', settings, { stdio: ['inherit', 'ignore', 'ignore'] });
}

/** Null at the end. Standard input is paused afterwards, so that it does not keep the process alive. */
async function readChunk(): Promise<string | null> {
  const { stdin } = process;
  if (stdin.readableEnded) return null;
  const listeners = new AbortController();
  const options = { signal: listeners.signal };
  stdin.setEncoding('utf8').resume();
  try {
    const [chunk = null] = await Promise.race([
      once(stdin, 'data', options),
      once(stdin, 'end', options),
    ]);
    return chunk;
  } finally {
    stdin.pause();
    listeners.abort();
  }
}
