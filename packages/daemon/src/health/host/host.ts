import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { runTool } from '../../runtime/tool-output.ts';
import { processesNamed } from './processes.ts';

/** This machine, as the checks see it. */
export interface Host {
  /** The text of a file, or null if it is not there or not to be read. */
  read(file: string): Promise<string | null>;
  /** What a program prints, or null if it is missing or fails. */
  output(file: string, args: readonly string[]): Promise<string | null>;
  /** `PID COMMAND LINE` of each process of this name in the network namespace. */
  processes(name: string): Promise<readonly string[]>;
  /** Addresses of its interfaces. */
  addresses(): readonly string[];
  readonly isRoot: boolean;
}

const toolTimeoutMs = 15_000;

/** The machine and network namespace that this process runs in. */
export const thisHost: Host = {
  isRoot: process.getuid?.() === 0,
  read: (file) => readText(file).catch(() => null),
  processes: processesNamed,
  addresses: () =>
    Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((it) => it.address)),
  output: async (file, args) => {
    const { text, error } = await runTool(file, args, { timeoutMs: toolTimeoutMs });
    return error === null ? text : null;
  },
};

/** procfs does not block, and the thread pool would cost more than the read. */
async function readText(file: string): Promise<string> {
  return file.startsWith('/proc/') ? readFileSync(file, 'utf8') : await readFile(file, 'utf8');
}

/** A number of /proc/sys, by its name with dots; null if there is none. */
export async function sysctl(host: Host, name: string): Promise<number | null> {
  const text = await host.read(`/proc/sys/${name.replaceAll('.', '/')}`);
  return text === null || !/^\d+\s*$/.test(text) ? null : Number(text);
}
