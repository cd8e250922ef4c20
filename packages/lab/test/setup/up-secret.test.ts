import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  client,
  data,
  directory,
  inside,
  kill,
  log,
  path,
  spawnInside,
  start,
  wait,
} from './loopback-nodes.ts';
import { describe, ids, refused, up } from './loopback-up.ts';

const RELAY = join(import.meta.dirname, '../support/relay.mjs');
const [secret, newSecret] = [0, 1].map(() => randomBytes(32).toString('hex'));

async function relayToFirst(mode: string) {
  const capture = join(directory, mode);
  const args = ['127.0.0.9', '127.0.0.1', capture];
  const pem = mode === 'tap' ? [] : [data(2, 'pki/node.pem'), data(2, 'pki/node.key')];
  const relay = spawnInside([process.execPath, RELAY, mode, ...args, ...pem]);
  onTestFinished(async () => void (relay.kill() && (await once(relay, 'exit'))));
  await once(relay.stdout, 'data');
  const lines = () => readFileSync(capture, 'utf8').trim().split('\n');
  return {
    seen: () =>
      lines()
        .map((line) => JSON.parse(line).text)
        .join(''),
    replay: () => inside([process.execPath, RELAY, `replay-${mode}`, ...args]).stdout,
  };
}

function expectNoSecretIn(text: string): void {
  const key = readFileSync(data(1, 'pki/secret.key'), 'utf8').trim();
  const caKey = readFileSync(data(1, 'pki/ca.key'), 'utf8').split('\n')[1];
  for (const it of [secret, key, Buffer.from(key, 'hex').toString('latin1'), caKey])
    expect(text.includes(it)).toBe(false);
}

it('with --root, the daemons form the cluster when they are started', async () => {
  for (const n of [1, 2]) {
    describe(n, secret, { 1: 1, 2: 2 });
    expect(JSON.parse(up(n).stdout)).toMatchObject({ changed: true, state: 'waiting' });
  }
  await Promise.all([start(2), start(1)]);
  for (const n of [1, 2])
    expect(JSON.parse(up(n).stdout)).toMatchObject({ changed: false, state: 'member' });
  expect(readFileSync(data(2, 'pki/ca.pem'), 'utf8')).toBe(
    readFileSync(data(1, 'pki/ca.pem'), 'utf8'),
  );
});

it('a wrong secret is refused and logged, and nothing is written', async () => {
  describe(3, newSecret, { 1: 1, 2: 2, 3: 3 });
  expect(up(3)).toMatchObject(refused);
  expect(existsSync(path(3, 'var'))).toBe(false);
  expect(log(1)).toContain('Refused a join: The secret is wrong.');
  expect(await ids(1)).toEqual(['fw1', 'fw2']);
});

it('a man in the middle gets no answer from the member, even with a valid certificate, and cannot reuse the proof', async () => {
  const relay = await relayToFirst('intercept');
  describe(3, secret, { 1: 9, 3: 3 });
  for (const _ of [1, 2]) expect(up(3)).toMatchObject(refused);
  const proofs = relay.seen().match(/"proof":"\w{64}"/g);
  expect(new Set(proofs).size).toBe(2);
  expect(relay.seen()).not.toContain('"answer"');
  expectNoSecretIn(relay.seen());
  expect(
    relay
      .replay()
      .trim()
      .split('\n')
      .map((it) => JSON.parse(it)),
  ).toEqual(proofs.map(() => ({ refusal: 'The secret is wrong.', isWrongSecret: true })));
});

it('a capture of a join has nothing to reuse', async () => {
  const relay = await relayToFirst('tap');
  expect(up(3)).toMatchObject({ status: 0 });
  await start(3);
  await kill(3);
  await client(1).changeMembers({ kind: 'remove', id: 'fw3' });
  expect(relay.seen().length).toBeGreaterThan(4_000);
  expect(relay.seen()).not.toMatch(/proof|caKey|PRIVATE KEY/);
  expectNoSecretIn(relay.seen() + relay.replay() + log(1) + log(3));
  expect(log(1).match(/Accepted the secret: fw3/g)).toHaveLength(1);
  expect(await ids(1)).toEqual(['fw1', 'fw2']);
});

it('a new secret on one member ends the old one on all, also on one that was down', async () => {
  await kill(2);
  describe(1, newSecret, { 1: 1, 2: 2 });
  expect(JSON.parse(up(1).stdout)).toMatchObject({
    changed: true,
    next: ['Reload raftwalld for the secret'],
  });
  await kill(1);
  await Promise.all([start(1), start(2)]);
  for (const member of [1, 2]) {
    describe(4, secret, { [member]: member, 4: 4 });
    await vi.waitFor(() => expect(up(4, '--dry-run')).toMatchObject(refused), wait);
  }
  expect(await client(1).listJoinTokens()).toEqual([]);
  expect(JSON.parse(up(2).stdout).notes.join()).toContain('replaced on another member');

  describe(4, newSecret, { 1: 1, 2: 2, 4: 4 });
  expect(up(4)).toMatchObject({ status: 0 });
  await start(4);
  expect(await ids(2)).toEqual(['fw1', 'fw2', 'fw4']);
});

it('with a quorum, a blank node replaces a dead member, whose old data is then refused', async () => {
  await kill(4);
  renameSync(path(4, 'var'), path(4, 'old'));
  expect(JSON.parse(up(4).stdout).actions.join()).toContain('Replace the member fw4');
  await start(4);
  expect(log(1) + log(2)).toContain('fw4 replaces the member with that id');

  await kill(4);
  rmSync(path(4, 'var'), { recursive: true });
  renameSync(path(4, 'old'), path(4, 'var'));
  await start(4);
  const refusedMember = { id: 'fw4', connectionError: expect.stringMatching(/data/) };
  await vi.waitFor(
    async () =>
      expect(await client(1).members()).toContainEqual(expect.objectContaining(refusedMember)),
    wait,
  );
  expect(await client(4).status()).toMatchObject({ quorum: false });
});
