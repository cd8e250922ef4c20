import { expect, it } from 'vitest';
import { apiUnderTest, TOKENS } from './api-under-test.ts';

it.each([
  ['reader', []],
  ['operator', ['added: tcp dport 22 accept']],
])('R20: the timeline shows a %s the rules that /v1/rules does', async (role, sample) => {
  const { app } = await apiUnderTest();
  const headers = { authorization: `Bearer ${TOKENS[role]}` };
  const answer = await app.inject({ url: '/v1/timeline', headers });
  expect(answer.json().events).toMatchObject([
    { kind: 'rules', sample },
    { kind: 'problem', sample },
  ]);
  expect(answer.body.includes('dport 22')).toBe(role === 'operator');
  await app.close();
});
