import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it, vi } from 'vitest';
import { type JoinFacts, joinProblem } from '../../src/pki/join-validity.ts';
import { detailsOf, type JoinDetails } from '../../src/pki/token-details.ts';
import { TokenStore } from '../../src/pki/token-store.ts';
import { DAY_MS } from '../../src/setup/certificates.ts';

const facts: JoinFacts = { nowMs: Date.now(), caPin: 'pin', adminIds: ['ops'], issuerJoinedAt: 7 };
let file = '';

beforeEach(() => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-tokens-'));
  file = join(directory, 'tokens.json');
  return () => rmSync(directory, { recursive: true });
});

async function open(warnings: string[] = []): Promise<TokenStore> {
  const store = new TokenStore(
    { file },
    { onChange: async () => undefined, warn: (it) => warnings.push(it) },
  );
  await store.load();
  return store;
}

const tokenOf = (hash: string): JoinDetails => ({
  ...{ hash, createdAtMs: Date.now(), expiresAtMs: Date.now() + DAY_MS, use: null },
  ...{ issuer: 'fw1', issuerJoinedAt: 7, caPin: 'pin', createdBy: 'ops', creators: ['ops'] },
});

it('H12 a clock that is ahead neither deletes a join token, extends one, nor defeats a revocation', async () => {
  const store = await open();
  await store.put('join', 'before', tokenOf('before'));
  vi.setSystemTime(Date.now() + 400 * DAY_MS);
  await store.put('join', 'meanwhile', tokenOf('meanwhile'));
  await store.put('api', 'ops', { entry: `admin sha256:${'0'.repeat(64)}`, createdBy: null });
  vi.useRealTimers();
  await store.put('api', 'ops', null);
  const { records } = await open();
  const problemOf = (id: string) => joinProblem(detailsOf(records.get('join', id))!, facts);
  expect(problemOf('before')).toBeNull();
  expect(problemOf('meanwhile')).toMatch(/clock was set back/);
  expect(records.get('api', 'ops')?.details).toBe('');
});

it.each([
  [{ adminIds: [] }, /ops, which created this token, was revoked/],
  [{ caPin: 'new' }, /CA was replaced/],
  [{ issuerJoinedAt: null }, /fw1 was removed/],
  [{ issuerJoinedAt: 9 }, /fw1 was removed/],
])('A1 a join token ends with %j', (change, problem) => {
  expect(joinProblem(tokenOf('a'), { ...facts, ...change })).toMatch(problem);
});

it('reports a damaged record, and keeps the others', async () => {
  const store = await open();
  for (const id of ['a', 'b']) await store.put('join', id, tokenOf(id));
  rmSync(`${file}.copy`);
  writeFileSync(file, readFileSync(file, 'utf8').replace('creators', 'creatorz'));
  const warnings: string[] = [];
  expect((await open(warnings)).records.all()).toMatchObject([{ name: 'b' }]);
  expect(warnings).toEqual([expect.stringContaining('a record is damaged')]);
});

it.each([
  ['is cut', (text: string) => text.slice(0, 20)],
  ['has a wrong letter in the name', (text: string) => text.replace('ops', 'oqs')],
])('a revocation stays if the file %s', async (_, damage) => {
  await (await open()).put('api', 'ops', null);
  writeFileSync(file, damage(readFileSync(file, 'utf8')));
  expect((await open()).records.get('api', 'ops')).toMatchObject({ details: '' });
});

it('the empty list of a new membership discards the copy', async () => {
  await (await open()).put('join', 'a', tokenOf('a'));
  writeFileSync(file, '[]\n');
  expect((await open()).records.all()).toEqual([]);
  rmSync(file);
  expect((await open()).records.all()).toEqual([]);
});
