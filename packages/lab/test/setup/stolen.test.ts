import { randomBytes } from 'node:crypto';
import { appendFileSync, copyFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  adminToken,
  client,
  daemons,
  data,
  directory,
  kill,
  log,
  on,
  request,
  start,
  wait,
} from './loopback-nodes.ts';
import { describe, ids, reset, up } from './loopback-up.ts';

const [secret, newSecret] = [0, 1].map(() => randomBytes(32).toString('hex'));
const pair = { 1: 1, 2: 2 };
const newCa = join(directory, 'new-ca');
const retired = { status: 1, stderr: expect.stringContaining('secret is from before the CA') };
const tokens = { admin: '', reader: '' };

const hasNewKey = (n: number): boolean =>
  readFileSync(data(n, 'pki/ca.key')).equals(readFileSync(join(newCa, 'ca.key')));

async function removeSecond(): Promise<void> {
  await kill(2);
  await expect.poll(() => on(1, 'members', 'remove', 'fw2', '--force').status, wait).toBe(0);
  expect(reset(2).status).toBe(0);
}

async function restartFirst(): Promise<void> {
  await kill(1);
  await start(1);
}

async function setSecret(text: string): Promise<void> {
  describe(1, text, pair);
  expect(up(1).status).toBe(0);
  await restartFirst();
}

it('a removed firewall joins again with the unchanged secret, while the CA is the same', async () => {
  for (const n of [1, 2]) {
    describe(n, secret, pair);
    expect(up(n).status).toBe(0);
  }
  await Promise.all([start(1), start(2)]);
  await removeSecond();
  expect(up(2).status).toBe(0);
  await start(2);
  expect(await ids(1)).toEqual(['fw1', 'fw2']);
});

it('U1 the old secret does not get the key of a new CA, from the moment that the key is copied', async () => {
  tokens.admin = await adminToken(2, 'planted');
  tokens.reader = (await client(1).createApiToken('prometheus', 'reader')).token;
  expect(request(1, tokens.admin, '/v1/join-tokens', { ttlSeconds: 600 }).status).toBe(200);
  await removeSecond();
  expect(on(1, 'pki', 'create', newCa, 'edge').status).toBe(0);
  appendFileSync(data(1, 'pki/ca.pem'), readFileSync(join(newCa, 'ca.pem')));
  copyFileSync(join(newCa, 'ca.key'), data(1, 'pki/ca.key'));
  expect(up(2)).toMatchObject(retired);
});

it('U1 nor does an admin token that the stolen firewall has created', async () => {
  daemons.get(1)!.kill('SIGHUP');
  await expect.poll(() => log(1), wait).toMatch(/Configuration reloaded/);
  expect(request(1, tokens.admin, '/v1/join-tokens', { ttlSeconds: 600 }).status).toBe(401);
  expect(request(1, tokens.reader, '/v1/status').status).toBe(200);
});

it('U1 after all steps, the stolen firewall stays out, also with another id and address', async () => {
  copyFileSync(join(newCa, 'ca.pem'), data(1, 'pki/ca.pem'));
  await restartFirst();
  expect(up(2)).toMatchObject(retired);
  describe(3, secret, { 1: 1, 3: 3 });
  expect(up(3)).toMatchObject(retired);
  expect(request(1, tokens.admin, '/v1/status').status).toBe(401);
  expect(JSON.parse(up(1).stdout).notes.join()).toContain('secret is from before the CA');
  expect([await ids(1), hasNewKey(2)]).toEqual([['fw1'], false]);
});

it('U1 the old secret stays invalid if it is stored again, or the records of a node are lost', async () => {
  await setSecret(newSecret);
  await setSecret(secret);
  expect(up(2)).toMatchObject(retired);
  await kill(1);
  for (const name of ['pki/secret.key', 'tokens.json', 'tokens.json.copy']) rmSync(data(1, name));
  expect(up(1).status).toBe(0);
  await start(1);
  expect(up(2)).toMatchObject(retired);
});

it('U1 a new secret and a new admin token work, and the old token does not on a new member', async () => {
  await setSecret(newSecret);
  const renewed = await adminToken(1, 'ops');
  describe(2, newSecret, pair);
  expect(up(2).status).toBe(0);
  await start(2);
  expect(hasNewKey(2)).toBe(true);
  const statuses = [renewed, tokens.admin].map((it) => request(2, it, '/v1/api-tokens').status);
  expect(statuses).toEqual([200, 401]);
});
