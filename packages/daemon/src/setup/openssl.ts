import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const timeoutMs = 30_000;

/** @returns what openssl(1) prints. @throws {Error} With its error message. */
export async function openssl(args: readonly string[], cwd?: string): Promise<string> {
  try {
    return (await promisify(execFile)('openssl', args, { cwd, timeout: timeoutMs })).stdout;
  } catch (cause) {
    const { stderr, message } = cause as Error & { readonly stderr?: string };
    throw new Error(`openssl ${args[0]} failed: ${stderr?.trim() || message}`, { cause });
  }
}
