import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { bootFilesOf, revisionHeader } from '../../src/config/rules-options.ts';
import { Copies } from '../../src/managed-rules/boot/copies.ts';

const TEXT = 'table inet site {\n}\ntable ip nat\n';

function emptyCopies() {
  const root = mkdtempSync(join(tmpdir(), 'raftwall-copies-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const files = bootFilesOf(join(root, 'etc/raftwall/raftwall.yaml'), join(root, 'data'));
  for (const it of [files.dataCopy, files.secondCopy]) mkdirSync(dirname(it), { recursive: true });
  return { copies: new Copies(files), files };
}

const read = (file) => readFileSync(file, 'utf8');
const damages = {
  lost: (file) => rmSync(file),
  empty: (file) => writeFileSync(file, ''),
  'cut at a table': (file) => writeFileSync(file, read(file).replace('table ip nat\n', '')),
};

it.each(
  Object.keys(damages).flatMap((damage) => ['dataCopy', 'secondCopy'].map((it) => [it, damage])),
)('R1 %s is repaired from the other copy when it is %s', async (name, damage) => {
  const { copies, files } = emptyCopies();
  const { content } = await copies.write('7', TEXT, ['inet site']);
  damages[damage](files[name]);
  const chosen = await copies.choose();
  expect(chosen).toMatchObject({ id: '7', text: TEXT });
  await copies.repair(chosen);
  expect([read(files.dataCopy), read(files.secondCopy)]).toEqual([content, content]);
});

it("a damaged revision and an empty file do not count as the site's own rules", async () => {
  const { copies, files } = emptyCopies();
  await copies.write('7', TEXT, []);
  damages['cut at a table'](files.secondCopy);
  damages.empty(files.dataCopy);
  expect(await copies.choose()).toBeNull();
});

it('the file of 0.6.0 gets a second copy, and no longer flushes the tables of other programs', async () => {
  const { copies, files } = emptyCopies();
  writeFileSync(files.dataCopy, `${revisionHeader}7\n# The ruleset:\nflush ruleset\n${TEXT}`);
  await copies.repair(await copies.choose());
  expect(await copies.choose()).toMatchObject({ id: '7', file: files.secondCopy });
  expect(read(files.dataCopy)).toMatch(/^(?!.*flush).*delete table inet site.*table ip nat/s);
});

it('the first revision comes into force also where the file before it was not', async () => {
  const { copies, files } = emptyCopies();
  for (const it of [files.dataCopy, files.notInForce]) writeFileSync(it, TEXT);
  await copies.repair(await copies.choose());
  expect([read(files.secondCopy), existsSync(files.notInForce)]).toEqual([TEXT, true]);
  await copies.write('1', TEXT, []);
  expect(existsSync(files.notInForce)).toBe(false);
});
