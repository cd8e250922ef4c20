import { appendFileSync, copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, it } from 'vitest';
import {
  adminToken,
  client,
  daemons,
  data,
  directory,
  inside,
  joinAs,
  kill,
  log,
  on,
  path,
  request,
  settled,
  start,
  startThree,
  tokenOf,
  wait,
} from './loopback-nodes.ts';

const config = (n: number) => ['--config', path(n, 'etc/raftwall/raftwall.yaml')];
const tryJoin = (token: string): string => joinAs(4, token, '--dry-run').stderr;
const readStatus = (n: number, token: string): number => request(n, token, '/v1/status').status;
const createWith = (n: number, token: string, name: string) =>
  request(n, token, '/v1/api-tokens', { name, role: 'admin', replace: true });
const problemsOf = async (n: number) =>
  (await client(n).status()).health?.problems.map((it) => it.message).join('\n');

/** A request to the member port, by a client that does not check the server's CA. */
function setupRequest(n: number, kind: string, body: object): string {
  const connect = ['openssl', 's_client', '-quiet', '-connect', `127.0.0.${n}:7650`];
  return inside(
    [...connect, '-alpn', 'raftwall-setup/1'],
    `${JSON.stringify({ kind, request: body })}\n`,
  ).stdout;
}
const enroll = (n: number, token: string, receipt: string): string =>
  setupRequest(n, 'enroll', { token, id: 'fw4', address: '127.0.0.4:7650', receipt });

beforeAll(() => startThree());

beforeEach(async () => {
  await Promise.all([1, 2, 3].filter((n) => !daemons.has(n)).map((n) => start(n)));
  await settled();
});

it('A1 a join token ends when the API token that created it is revoked or replaced', async () => {
  for (const isReplaced of [false, true]) {
    const admin = await adminToken(1, 'ops');
    const { token } = JSON.parse(request(2, admin, '/v1/join-tokens', { ttlSeconds: 600 }).text);
    expect(joinAs(4, token, '--dry-run').status).toBe(0);
    if (isReplaced) expect(createWith(3, admin, 'ops').status).toBe(200);
    else await client(3).revokeApiToken('ops');
    expect(enroll(2, token, 'a')).toMatch(/ops, which created this token, was revoked/);
    expect(await client(3).listJoinTokens()).toEqual([]);
  }
  expect(on(2, 'api-token', 'list').stdout).toMatch(/^ops +admin +ops +yes$/m);
});

it('a receipt undoes its join, but does not revive the token of a removed member', async () => {
  const token = tokenOf(1);
  expect(enroll(1, token, 'first')).toContain('PRIVATE KEY');
  setupRequest(1, 'withdraw', { receipt: 'first' });
  expect(enroll(1, token, 'second')).toContain('PRIVATE KEY');
  expect(on(await settled(), 'members', 'remove', 'fw4').status).toBe(0);
  setupRequest(1, 'withdraw', { receipt: 'second' });
  expect(tryJoin(token)).toMatch(/already used by fw4/);
});

it('A2 a member that was down during a revoke accepts no change with the token', async () => {
  const [revoked, kept] = [await adminToken(1, 'ops'), await adminToken(1, 'kept')];
  const joins = [await client(3).createJoinToken(600), await client(3).createJoinToken(600)];
  await kill(3);
  await settled();
  const outcomes = [
    on(1, 'api-token', 'revoke', 'ops'),
    on(2, 'token', 'list'),
    on(2, 'token', 'revoke', `${joins[0]!.id}`),
    on(1, 'token', 'revoke', joins[1]!.token),
  ];
  await kill(1, 2);
  await start(3);
  expect(createWith(3, revoked, 'backdoor').status).toBe(503);
  expect(request(3, revoked, '/v1/snapshot').status).toBe(503);
  expect(tryJoin(joins[0]!.token)).toMatch(/cannot check for revoked access/);
  expect(readStatus(3, kept)).toBe(200);
  expect(outcomes.map(({ status }) => status)).toEqual([0, 0, 0, 0]);
  expect(outcomes[0]!.stderr).toMatch(/fw3 is unreachable. It applies the change when it is back/);
  expect(outcomes[1]!.stdout).toContain(`${joins[0]!.id}  fw3     local administrator`);

  await start(1);
  await settled();
  expect([createWith(3, revoked, 'backdoor').status, readStatus(3, revoked)]).toEqual([401, 401]);
  for (const { token } of joins) expect(tryJoin(token)).toMatch(/The token was revoked/);
  const { token } = JSON.parse(createWith(3, kept, 'later').text);
  await start(2);
  await expect.poll(() => readStatus(2, token), wait).toBe(200);
});

it('a revoke is pending for a member that has died a moment ago', async () => {
  const leader = await settled();
  const follower = (leader % 3) + 1;
  await adminToken(leader, 'ops');
  await kill(follower);
  expect(JSON.stringify(await client(leader).revokeApiToken('ops'))).toContain('"pending":true');
});

it('A2 the socket changes tokens without a quorum, and the others follow when it is back', async () => {
  const revoked = await adminToken(1, 'ops');
  await kill(2, 3);
  expect(on(1, 'api-token', 'revoke', 'ops')).toMatchObject({
    status: 1,
    stdout: 'ops is revoked on fw1\n',
  });
  const created = await adminToken(1, 'emergency');
  const statuses = (n: number) => [readStatus(n, revoked), readStatus(n, created)];
  expect(statuses(1)).toEqual([401, 200]);
  await kill(1);
  await Promise.all([start(1), start(2)]);
  await expect.poll(() => statuses(2), wait).toEqual([401, 200]);
});

it('A2 neither a damaged tokens file nor an old copy of the files keeps a token valid', async () => {
  const token = await adminToken(1, 'ops');
  const files = ['api-tokens', 'tokens.json'].map((name) => data(2, name));
  const copies = files.map((it) => readFileSync(it));
  appendFileSync(files[0]!, 'damaged\n');
  expect(on(1, 'api-token', 'revoke', 'ops').status).toBe(0);
  expect(readStatus(2, token)).toBe(401);
  await kill(2);
  for (const [i, file] of files.entries()) writeFileSync(file, copies[i]!);
  await start(2);
  await settled();
  expect(createWith(2, token, 'backdoor').status).toBe(401);
});

it('A4 wrong join tokens do not fill the log', () => {
  for (let i = 0; i < 28; i++) enroll(3, 'wrong', 'a');
  expect(log(3).match(/Refused a join/g)).toHaveLength(20);
  expect(log(3)).toContain('Too many refused joins');
});

it('A3 a member that was removed while it was down is refused and reported, and can join again', async () => {
  const earlier = tokenOf(3);
  await kill(3);
  await expect.poll(() => problemsOf(1)).toContain('fw3 is unreachable');
  await expect
    .poll(async () => on(await settled(), 'members', 'remove', 'fw3').status, wait)
    .toBe(0);
  await start(3);
  await expect
    .poll(() => problemsOf(1))
    .toContain('fw1 refuses connections from outside the cluster: fw3 at 127.');
  expect(log(1)).toContain('fw3 is not among the members that fw1 knows');
  await expect.poll(() => problemsOf(3)).toContain('it does not know this node as a member');
  const own = await adminToken(3, 'backdoor');
  expect(readStatus(1, own)).toBe(401);

  await kill(3);
  await expect.poll(() => problemsOf(1)).not.toContain('outside the cluster');
  expect(on(3, 'reset', '--yes', ...config(3)).status).toBe(0);
  expect(joinAs(3, tokenOf(1)).status).toBe(0);
  await start(3);
  await expect.poll(() => tryJoin(earlier)).toMatch(/fw3 was removed after it created the token/);
  expect([readStatus(1, own), readStatus(3, own)]).toEqual([401, 401]);
});

it('A1 a join token does not get the key of a new CA', async () => {
  const token = tokenOf(2);
  const ca = join(directory, 'new-ca');
  expect(on(1, 'pki', 'create', ca, 'edge').status).toBe(0);
  for (const n of [1, 2, 3])
    appendFileSync(data(n, 'pki/ca.pem'), readFileSync(join(ca, 'ca.pem')));
  for (const n of [1, 2, 3]) {
    copyFileSync(join(ca, 'ca.key'), data(n, 'pki/ca.key'));
    daemons.get(n)!.kill('SIGHUP');
    await expect.poll(() => log(n), wait).toMatch(/Configuration reloaded/);
  }
  expect(enroll(2, token, 'a')).toMatch(/The CA was replaced/);
  expect(await client(1).listJoinTokens()).toEqual([]);
  expect(joinAs(4, tokenOf(2), '--dry-run').status).toBe(0);
});

it('a backup from before a revoke does not restore the token', async () => {
  const revoked = await adminToken(1, 'ops');
  const backup = join(directory, 'backup');
  expect(on(1, 'snapshot', 'save', backup).status).toBe(0);
  const successor = await adminToken(1, 'ops');
  await kill(1, 2, 3);
  for (const name of ['log', 'table', 'snapshots', 'peers.json'])
    rmSync(data(1, name), { recursive: true });
  expect(on(1, 'snapshot', 'restore', backup, '--alone', ...config(1))).toMatchObject({
    status: 0,
  });
  await start(1);
  expect([successor, revoked].map((it) => createWith(1, it, 'new').status)).toEqual([200, 401]);
  expect(joinAs(4, tokenOf(1)).status).toBe(0);
  await start(4);
  expect([readStatus(4, successor), readStatus(4, revoked)]).toEqual([200, 401]);
});
