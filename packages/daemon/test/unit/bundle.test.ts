import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const DAEMON = join(import.meta.dirname, '../..');
const node = (...args: string[]): string =>
  execFileSync(process.execPath, args, { encoding: 'utf8' });

it('raftwalld runs its bundle, unless one of its packages was compiled later', () => {
  const packages = mkdtempSync(join(tmpdir(), 'raftwalld-bundle-'));
  onTestFinished(() => rmSync(packages, { recursive: true }));
  const write = (name: string, text: string, atSeconds: number): void => {
    const file = join(packages, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    utimesSync(file, atSeconds, atSeconds);
  };
  for (const name of ['bin', 'package.json'])
    cpSync(join(DAEMON, name), join(packages, 'daemon', name), { recursive: true });
  const run = (): string => node(join(packages, 'daemon/bin/raftwalld')).trim();
  write('daemon/dist/main.js', "export const main = () => console.log('modules');", 0);
  expect(run()).toBe('modules');
  write('daemon/dist/bundle/main.cjs', "exports.main = () => console.log('bundle');", 0);
  expect(run()).toBe('bundle');
  write('raft-ts/dist/.tsbuildinfo', '', 1);
  expect(run()).toBe('modules');
});

it('no bundle has a character that makes V8 keep its source in two bytes for each', () => {
  const directory = join(DAEMON, 'dist/bundle');
  const isWide = (name: string): boolean =>
    name.endsWith('.cjs') && /[\u0100-\uffff]/.test(readFileSync(join(directory, name), 'utf8'));
  expect(readdirSync(directory).filter(isWide)).toEqual([]);
});

it('a stack trace of the bundle names the function, and leads to its module', () => {
  const script =
    'require(process.argv[1]).loadChunk(process.argv[2]).main(null).catch(console.log)';
  const stack = node(
    '--eval',
    script,
    join(DAEMON, 'bin/cached-chunks.js'),
    join(DAEMON, 'dist/bundle/main.cjs'),
  );
  const [, file, line] = /at parseArguments \((.*):(\d+):\d+\)/.exec(stack)!;
  const above = readFileSync(file!, 'utf8').split('\n').slice(0, Number(line));
  expect(above.findLast((it) => it.startsWith('// '))).toBe('// packages/daemon/dist/main.js');
});
