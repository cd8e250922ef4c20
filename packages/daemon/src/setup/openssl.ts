import { runTool } from '../runtime/tool-output.ts';

/** @returns what openssl(1) prints. @throws {Error} With its error message. */
export async function openssl(args: readonly string[], cwd?: string): Promise<string> {
  const { text, error, stderr } = await runTool('openssl', args, { cwd });
  if (error === null) return text;
  throw new Error(`openssl ${args[0]} failed: ${stderr?.trim() || error}`);
}
