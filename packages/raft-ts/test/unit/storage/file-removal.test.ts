import { link, mkdtemp, open, readdir, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { nodeFileSystem } from '../../../src/storage/file-system.ts';

const mebibyte = 1024 * 1024;
const sizeBytes = 3 * mebibyte + 1;
let file: string;

beforeEach(async () => {
  const directory = await mkdtemp(path.join(tmpdir(), 'raft-ts-removal-'));
  file = path.join(directory, 'large');
  await writeFile(file, new Uint8Array(sizeBytes));
  return () => rm(directory, { recursive: true });
});

it('of a large file no more than a step is left to be freed at once', async () => {
  const handle = await open(file);
  await nodeFileSystem.remove(file);
  const { size } = await handle.stat();
  await handle.close();
  expect(size).toBeLessThanOrEqual(mebibyte);
  expect(await readdir(path.dirname(file))).toEqual([]);
});

it.each([
  ['hard', link],
  ['symbolic', symlink],
])('a file stays whole when a %s link to it is removed', async (_, makeLink) => {
  await makeLink(file, `${file}.link`);
  await nodeFileSystem.remove(`${file}.link`);
  expect((await stat(file)).size).toBe(sizeBytes);
});

it('a file that is not there is an error', async () => {
  await expect(nodeFileSystem.remove(`${file}.none`)).rejects.toMatchObject({ code: 'ENOENT' });
});
