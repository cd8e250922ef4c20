import { beforeEach, expect, it } from 'vitest';
import { open, server, textOf, usePages } from '../support/page-suite.ts';
import { night } from '../support/scenes.ts';
import type { WatchedPage } from '../support/watched-page.ts';

usePages();
beforeEach(() => server.requireToken('secret'));

const soon = { timeout: 5_000 };
const CLUSTER_DATA = /fw\d|edge|192\.168\.|<canvas/;

/** Every view has shown data, and an explanation is open. */
async function openEverything(): Promise<WatchedPage> {
  server.events = night;
  const watched = await open({ token: 'secret' });
  const { page } = watched;
  await page.locator('#timeline samp').waitFor();
  await page.locator('#raft-link').click();
  await page.locator('figure').first().waitFor();
  await page.locator('#flows-link').click();
  await page.locator('#flow-rows [data-key]').first().click();
  await page.getByText('It may have ended.').waitFor();
  return watched;
}

async function expectSignedOut(watched: WatchedPage): Promise<void> {
  const { page } = watched;
  await page.locator('#token').waitFor(soon);
  await page.keyboard.press('Escape');
  expect((await page.content()).match(CLUSTER_DATA)?.[0]).toBeUndefined();
  expect(await watched.greenTexts()).toEqual([]);
  expect(await page.locator('#token').isVisible()).toBe(true);
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
}

it('"Forget token" removes all data, and Esc leaves the way in', async () => {
  const watched = await openEverything();
  const { page } = watched;
  await page.keyboard.press('Escape');
  await page.locator('#token-button').click();
  await expectSignedOut(watched);
  expect(await watched.accessibilityFaults()).toEqual([]);
  await expect.poll(() => server.node.listeners.size).toBe(0);
  await watched.enterToken('secret');
  await expect.poll(() => textOf(page, '#flow-count')).toBe('1–50');
});

it('a revocation removes all data, and another token brings it back', async () => {
  const watched = await openEverything();
  await server.requireToken('another');
  await expectSignedOut(watched);
  expect(await textOf(watched.page, '#token-fault')).toBe('The token is not valid.');
  await watched.enterToken('another');
  await watched.page.locator('#verdict[data-tone=good]').waitFor();
});

it('"Forget token" needs no answer, and a late answer shows nothing', {
  tags: ['long'],
}, async () => {
  const watched = await open({ token: 'secret' });
  const { page } = watched;
  const held = [];
  await page.route('**/v1/status', (route) => void held.push(route));
  await expect.poll(() => held.length).toBe(1);
  await page.locator('#token-button').click();
  await expectSignedOut(watched);
  const answered = page.waitForEvent('requestfinished', (it) => it === held[0].request());
  await held[0].continue();
  await answered;
  await expectSignedOut(watched);
});

it('a revocation reaches a hidden tab', { tags: ['long'] }, async () => {
  const watched = await open({ token: 'secret' });
  await expect.poll(() => server.node.listeners.size).toBe(1);
  await watched.page.evaluate(() => {
    Object.defineProperty(document, 'hidden', { value: true });
  });
  await watched.page.waitForTimeout(1_500);
  await server.requireToken('another');
  await expectSignedOut(watched);
});

it('a token in curly quotes is not valid', async () => {
  const watched = await open({ token: 'secret' });
  const { page } = watched;
  for (const token of ['“secret”', 'sec\u200bret', 'x'.repeat(20_000)]) {
    await page.locator('#token-button').click();
    await watched.enterToken(token);
    await expect.poll(() => textOf(page, '#token-fault'), soon).toBe('The token is not valid.');
    expect(await textOf(page, 'body')).not.toContain('cannot be reached');
    await watched.enterToken(' secret ');
    await page.locator('#verdict[data-tone=good]').waitFor();
  }
});
