import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

/** The trace that a simulator's command prints in a new process, without the line of its result. */
export async function traceOfProcess(program: URL, args: readonly string[]): Promise<string[]> {
  const words = [fileURLToPath(program), ...args];
  const { stdout } = await promisify(execFile)(process.execPath, words, { maxBuffer: 1 << 26 });
  return stdout.trimEnd().split('\n').slice(0, -1);
}
