import { expect, it } from 'vitest';
import { refusal, wellStatus } from '../support/page-server.ts';
import { open, server, textOf, usePages } from '../support/page-suite.ts';
import { mixedExplanation, night } from '../support/scenes.ts';
import type { WatchedPage } from '../support/watched-page.ts';

usePages();

/** The page's limit is 3 s. The rest is for a busy machine. */
const inTime = { timeout: 6_000 };
const STALE = /Stale: last updated at \d\d:\d\d:\d\d/;

async function openGreenExplanation(): Promise<WatchedPage> {
  const { flows } = mixedExplanation();
  server.node.explained = { matched: 1, flows: flows.slice(1), unanswered: [] };
  const watched = await open({ view: 'flows', skipsTime: true });
  await watched.page.locator('#flow-rows [data-key]').first().click();
  await watched.page.locator('#explanation .good').waitFor();
  return watched;
}

it('when the firewall goes silent, nothing stays green, not even an open explanation', async () => {
  const watched = await openGreenExplanation();
  const { page } = watched;
  await page.route('**/*', () => undefined);
  await expect.poll(() => watched.greenTexts(), inTime).toEqual([]);
  await expect.poll(() => textOf(page, '#link'), inTime).toContain('no answer');
  expect(await textOf(page, '#verdict')).toMatch(/No answer since \d\d:\d\d:\d\d/);
  expect(await textOf(page, '#explain')).toMatch(STALE);
});

it('a status that is refused with 429 is no answer, in every view', async () => {
  const watched = await open();
  const { page } = watched;
  server.node.status = () => {
    throw refusal('rate-limited', 'More than 100 requests per second');
  };
  await expect.poll(() => watched.greenTexts(), inTime).toEqual([]);
  expect(await textOf(page, '#verdict')).toMatch(/No answer since.*More than 100 requests/);
  await page.locator('#raft-link').click();
  await page.locator('#members').waitFor();
  expect(await watched.greenTexts()).toEqual([]);
  server.node.status = () => server.node.current;
  await expect.poll(() => watched.greenTexts()).toContain('●live');
});

it('an explanation is stale when the verdict changes, or after a while', async () => {
  const { page } = await openGreenExplanation();
  const dialog = () => textOf(page, '#explain');
  server.node.current = wellStatus('fw2');
  await expect.poll(dialog, inTime).toMatch(STALE);
  await page.getByRole('button', { name: 'Check again' }).click();
  await page.locator('#explanation .good').waitFor();
  expect(await dialog()).not.toMatch(STALE);
  await page.clock.fastForward(11_000);
  await page.clock.runFor(500);
  await page.locator('#link', { hasText: 'live' }).waitFor();
  expect(await dialog()).toMatch(STALE);
  expect(server.node.explainQueries).toHaveLength(2);
});

it.each([
  { view: 'overview', part: '#timeline', path: '/v1/timeline' },
  { view: 'flows', part: '#flow-rows', path: '/v1/flows' },
  { view: 'flows', part: '#talkers', path: '/v1/flows' },
  { view: 'raft', part: '#charts', path: '/metrics' },
  { view: 'raft', part: '#node-events', path: '/v1/events/recent' },
])('$part is stale by its own age, beside a live status', { tags: ['long'] }, async (it) => {
  server.events = night;
  const { page } = await open({ view: it.view, skipsTime: true });
  const filter = () => page.locator(it.part).evaluate((part) => getComputedStyle(part).filter);
  await page.locator(`${it.part} > *`).first().waitFor();
  expect(await filter()).toBe('none');
  await page.route(
    ({ pathname }) => pathname === it.path,
    () => undefined,
  );
  const staleWhileLive = async () => {
    await page.clock.fastForward(2_000);
    return `${await textOf(page, '#link')} ${await filter()}`;
  };
  await expect.poll(staleWhileLive, { timeout: 10_000 }).toBe('●live grayscale(1)');
  expect(await textOf(page, `#${it.view}-view`)).toMatch(STALE);
});

it('a tab that was hidden shows nothing green and no alarm until it has an answer', {
  tags: ['long'],
}, async () => {
  const watched = await open({ skipsTime: true });
  const { page } = watched;
  const setHidden = (value: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, value);
  await page.waitForEvent('requestfinished', (it) => it.url().endsWith('/v1/status'));
  await setHidden(true);
  await page.route('**/v1/status', () => undefined);
  await page.clock.fastForward(600_000);
  await setHidden(false);
  expect(await textOf(page, '#link')).toContain('connecting');
  expect(await watched.greenTexts()).toEqual([]);
});
