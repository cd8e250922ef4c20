import { expect, it } from 'vitest';
import { hasCommit, olderTree } from '../../src/index.ts';
import {
  client,
  joinAs,
  kill,
  on,
  request,
  settled,
  start,
  startThree,
  tokenOf,
  wait,
} from '../setup/loopback-nodes.ts';
import { releases } from './releases.ts';

const statuses = (token: string): number[] =>
  [1, 2, 3].map((n) => request(n, token, '/v1/status').status);

const adminToken = async (n: number, name: string): Promise<string> =>
  (await client(n).createApiToken(name, 'admin')).token;

async function upgrade(n: number): Promise<void> {
  await kill(n);
  await start(n);
  await settled();
}

it('A2 the tokens of release 0.2.0 work during and after an upgrade, until they are revoked', async ({
  skip,
}) => {
  const { commit } = releases.find(({ version }) => version === '0.2.0')!;
  skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
  const tree = await olderTree(commit);
  await startThree(tree);
  const [kept, missed] = [await adminToken(1, 'kept'), await adminToken(1, 'missed')];
  const joinToken = tokenOf(1);

  await upgrade(1);
  expect(joinAs(4, joinToken, '--dry-run').status).toBe(0);
  for (const [creator, revoker] of [
    [1, 2],
    [2, 1],
  ] as const) {
    const token = await adminToken(creator, 'mixed');
    expect(statuses(token)).toEqual([200, 200, 200]);
    expect(on(revoker, 'api-token', 'revoke', 'mixed').status).toBe(0);
    expect(statuses(token)).toEqual([401, 401, 401]);
  }

  await kill(3);
  await settled();
  expect(on(1, 'api-token', 'revoke', 'missed').stderr).toMatch(/fw3 was not changed/);
  expect(joinAs(4, joinToken, '--dry-run').stderr).toMatch(
    /may have created this token was revoked/,
  );
  const lastOldToken = tokenOf(2);
  await start(3);
  await upgrade(2);
  await expect.poll(() => statuses(missed), wait).toEqual([401, 401, 401]);
  expect(joinAs(4, lastOldToken).status).toBe(0);
  await start(4);
  for (const n of [1, 2, 3, 4]) expect(request(n, kept, '/v1/api-tokens').status).toBe(200);
});
