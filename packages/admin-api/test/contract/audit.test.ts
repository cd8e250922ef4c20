import { expect, it } from 'vitest';
import { apiUnderTest, TOKENS } from './api-under-test.ts';

it('A4 requests without a token are shortened and summarized, and hide no change', async () => {
  const { app, log } = await apiUnderTest();
  const long = 'x'.repeat(15_000);
  const post = (url: string, token: string, remoteAddress = '192.0.2.1') =>
    app.inject({
      ...{ method: 'POST', url, remoteAddress, payload: { long } },
      headers: { authorization: `Bearer ${token}` },
    });
  for (let i = 0; i < 50; i++) {
    await post(`/v1/drain?${long}`, 'wrong', `192.0.2.${i}`);
    await post(`/${long}`, '');
    await post('/v1/drain', TOKENS.reader);
  }
  await post('/v1/undrain', TOKENS.admin);
  await app.close();
  expect(log().length).toBeLessThan(20_000);
  expect(log()).toContain('80 more requests without a valid token were not logged');
  expect(log()).toContain('30 more refused requests were not logged');
  expect(log()).toContain('admin requested POST /v1/undrain');
});
