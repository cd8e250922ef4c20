import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { MirroredFile } from '../../../src/storage/mirrored-file.ts';
import { RecordFile } from '../../../src/storage/record-file.ts';
import { newDirectory } from '../timeline/stores.ts';
import { range } from './contents.ts';

const limits = { bytesMax: 1_000, reserveBytes: 100 };
const copied = (text: string) => [{ bytes: Buffer.from(text), isCopied: true }];

it('a record may have any bytes', async () => {
  const file = new RecordFile(join(newDirectory(), 'file'), limits);
  const records = [range(0, 256), '\x1bn\x1b\n\r', ' \0 ', ''].map((it) => Buffer.from(it));
  await file.replace(records);
  expect(file.read()).toEqual({ records, damage: null });
});

it('a write beyond the limit is refused, and changes nothing', async () => {
  const file = new RecordFile(join(newDirectory(), 'file'), limits);
  const [small, large] = [Buffer.from('a'), Buffer.alloc(1_000)];
  await file.replace([small]);
  await expect(file.append([small, large])).rejects.toThrow('exceed its limit of 1000 bytes');
  await expect(file.replace([large])).rejects.toThrow('exceed its limit of 1000 bytes');
  await file.append([small]);
  expect(file.read()).toEqual({ records: [small, small], damage: null });
});

it('a pipe in place of the file is reported, and not waited for', () => {
  const path = join(newDirectory(), 'file');
  execFileSync('mkfifo', [path]);
  expect(new RecordFile(path, limits).read().damage).toContain('not a regular file');
});

it('a crash between the replacements of a file and its copy brings no old record back', async () => {
  const path = join(newDirectory(), 'file');
  const file = new MirroredFile(path, limits);
  await file.replace(copied('old'));
  const oldCopy = readFileSync(`${path}.copy`);
  await file.replace(copied('new'));
  writeFileSync(`${path}.copy`, oldCopy);
  expect(new MirroredFile(path, limits).read().records.map(String)).toEqual(['new']);
});

it('an append that only the copy takes succeeds, and is an error until the next replacement', async () => {
  const path = join(newDirectory(), 'file');
  const file = new MirroredFile(path, limits);
  await file.replace(copied('a'));
  rmSync(path);
  mkdirSync(path);
  await file.append(copied('b'));
  expect(file.error).toMatchObject({ code: 'EISDIR' });
  expect(new MirroredFile(path, limits).read().records.map(String)).toEqual(['a', 'b']);
  rmSync(path, { recursive: true });
  await file.replace(copied('c'));
  expect(file.error).toBeNull();
});

it('damage to both files is not taken for whole', async () => {
  const path = join(newDirectory(), 'file');
  await new MirroredFile(path, limits).replace(copied('delete'));
  writeFileSync(path, readFileSync(path, 'utf8').replace('delete', 'delate'));
  writeFileSync(`${path}.copy`, '');
  expect(new MirroredFile(path, limits).read()).toMatchObject({ records: [], isWhole: false });
});
