import { readFileSync } from 'node:fs';
import { TrackFileError } from '@raftwall/keepalived';
import { expect, it } from 'vitest';
import { createLogger } from '../../src/runtime/logger.ts';

function lineOf(err: unknown): {
  level: number;
  levelName: string;
  err: { message: string; stack?: string };
} {
  const lines: string[] = [];
  createLogger({ level: 'info', isTerminal: false }, { write: (line) => lines.push(line) }).warn(
    { err },
    'failed',
  );
  return JSON.parse(lines[0]!);
}

function missingFile(): unknown {
  try {
    return readFileSync('/nonexistent/raftwall');
  } catch (error) {
    return error;
  }
}

it('gives the level as number and name, and gives the cause of a mistake without a stack trace', () => {
  const { level, levelName, err } = lineOf(
    new TrackFileError('/ready', 'cannot write 1', missingFile()),
  );
  expect([level, levelName]).toEqual([40, 'warn']);
  expect(err.message).toMatch(/^track file \/ready: cannot write 1: ENOENT/);
  expect(JSON.stringify(err)).not.toContain('stack');
});

it('keeps the stack trace of a bug, also when it is only the cause', () => {
  const bug = new TypeError('x is not a function');
  for (const error of [bug, new Error('unexpected'), new TrackFileError('/ready', 'failed', bug)]) {
    expect(lineOf(error).err.stack).toContain('logger.test.ts');
  }
});
