import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LabError } from './errors.ts';

/** @param directory has a directory for each machine */
export function daemonLogs(directory: string): string[] {
  return readdirSync(directory)
    .map((machine) => join(directory, machine, 'run/raftwalld.log'))
    .filter(existsSync);
}

const signsOfDefects = ['"Node.js reported a warning"', 'broken invariant: '];

/** @throws {LabError} If a raftwalld has logged a warning of Node.js, or a broken invariant. */
export function assertNoRuntimeWarning(directory: string): void {
  for (const log of daemonLogs(directory)) {
    const lines = readFileSync(log, 'utf8').split('\n');
    const warning = lines.find((line) => signsOfDefects.some((it) => line.includes(it)));
    if (warning !== undefined) throw new LabError('LAB_RUNTIME_WARNING', `${log}: ${warning}`);
  }
}
