import { expect, it } from 'vitest';
import { apiReference } from '../../docgen/api-reference.ts';
import { PROBLEM_KINDS } from '../../src/problem.ts';
import { apiUnderTest } from '../contract/api-under-test.ts';

it('the reference page is what the code generates', async () => {
  const { app } = await apiUnderTest();
  const page = apiReference((await app.inject('/openapi.json')).json(), PROBLEM_KINDS);
  await expect(page).toMatchFileSnapshot('../../../../docs/reference/api.md');
});
