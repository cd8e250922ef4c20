import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';

const RAFTWALL = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));
const full = readFileSync(new URL('../fixtures/conntrackd-full.conf', import.meta.url), 'utf8');
const directory = mkdtempSync(join(tmpdir(), 'raftwall-import-'));
const file = join(directory, 'conntrackd.conf');
afterAll(() => rmSync(directory, { recursive: true }));

function imported(content: string | Buffer, size?: number): object {
  writeFileSync(file, content);
  if (size !== undefined) truncateSync(file, size);
  const { status, stdout, stderr } = spawnSync(RAFTWALL, ['import', file], { encoding: 'utf8' });
  return { status, stdout, stderr };
}

it('reads a file as Windows saves it', () => {
  const clean = imported(full);
  expect(clean).toMatchObject({ status: 0 });
  expect(imported(Buffer.from(`\ufeff${full.replaceAll('\n', '\r\n')}`, 'utf16le'))).toEqual(clean);
});

it('refuses a file without Sync', () => {
  expect(imported('General { HashSize 8192 }\nStats { LogFile on }\n')).toEqual({
    status: 1,
    stdout: '',
    stderr: expect.stringContaining('has no Sync section, so it replicates nothing'),
  });
});

it('refuses a file over the limit without reading it to its end', () => {
  expect(imported(full, 2 ** 33)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('larger than the limit of 1048576 bytes'),
  });
});
