import { expect, it } from 'vitest';
import { hasCommit, olderTree } from '../../src/index.ts';
import {
  client,
  joinAs,
  kill,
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

it('A2 the tokens that release 0.2.0 has stored work after an upgrade, until they are revoked', async ({
  skip,
}) => {
  const { commit } = releases.find(({ version }) => version === '0.2.0')!;
  skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
  await startThree(await olderTree(commit));
  const [kept, missed] = [await adminToken(1, 'kept'), await adminToken(1, 'missed')];
  const joinToken = tokenOf(1);

  await kill(1, 2, 3);
  await Promise.all([1, 2, 3].map((n) => start(n)));
  await settled();
  expect(statuses(missed)).toEqual([200, 200, 200]);
  expect(joinAs(4, joinToken, '--dry-run').status).toBe(0);

  await kill(3);
  await settled();
  await client(1).revokeApiToken('missed');
  expect(joinAs(4, joinToken, '--dry-run').stderr).toMatch(
    /may have created this token was revoked/,
  );
  await start(3);
  await expect.poll(() => statuses(missed), wait).toEqual([401, 401, 401]);
  expect(joinAs(4, tokenOf(2)).status).toBe(0);
  await start(4);
  for (const n of [1, 2, 3, 4]) expect(request(n, kept, '/v1/api-tokens').status).toBe(200);
});
