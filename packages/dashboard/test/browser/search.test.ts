import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { sampleFlow } from '../../../admin-api/test/fixtures/fake-node.ts';
import { open, server, textOf, usePages } from '../support/page-suite.ts';

usePages();

it('typing opens the flows, and an error stays until it is fixed', { tags: ['long'] }, async () => {
  const { page } = await open();
  await page.locator('#filter').pressSequentially('10.0.0.256');
  await page.getByText(/^Could not list the flows: endpoints must be .*"10.0.0.256"/).waitFor();
  expect(await page.locator('#flow-rows tr').count()).toBe(0);
  await page.locator('#filter').fill('22');
  await page.locator('#flow-rows tr').first().waitFor();
  await page.locator('#filter').fill('server');
  await sleep(2_500);
  expect(await textOf(page, '#filter-fault')).toMatch(/^“server” is not/);
});

it('a flow keeps the focus through updates, and a refused explain has its reason', {
  tags: ['long'],
}, async () => {
  server.node.table = [sampleFlow()];
  const { page } = await open({ view: 'flows' });
  await page.locator('#flow-rows button').focus();
  server.node.table = [sampleFlow({ state: 'TIME_WAIT' })];
  await page.getByText('TIME_WAIT').waitFor();
  server.node.explain = () =>
    Promise.reject(Object.assign(new Error('no quorum'), { code: 'no-quorum' }));
  await page.keyboard.press('Enter');
  await page.getByText('Could not check: no quorum').waitFor();
  await page.keyboard.press('Escape');
  await page.locator('#flow-rows button:focus').waitFor();
});

it('the flows return to the first page when the cursor has expired, whatever the message is', {
  tags: ['long'],
}, async () => {
  const { page } = await open({ view: 'flows' });
  const count = () => textOf(page, '#flow-count');
  await expect.poll(count).toBe('1–50');
  await page.locator('#page-next').click();
  await expect.poll(count).toBe('51–100');
  const search = server.node.flowPage.bind(server.node);
  const refusal = Object.assign(new Error('Any text.'), { code: 'bad-request' });
  server.node.flowPage = (query, cursor, limit) =>
    cursor === 0 ? search(query, cursor, limit) : Promise.reject(refusal);
  await expect.poll(count).toBe('1–50');
});

it('one search at a time, and no word of a node that is busy for a moment', {
  tags: ['long'],
}, async () => {
  const { page } = await open({ view: 'flows' });
  await expect.poll(() => textOf(page, '#flow-count')).toBe('1–50');
  const { node } = server;
  const search = node.flowPage.bind(node);
  const lists = { running: 0, atOnce: 0, refused: 0 };
  node.flowPage = async (query, cursor, limit) => {
    if (limit > 50) return search(query, cursor, limit);
    lists.running += 1;
    lists.atOnce = Math.max(lists.atOnce, lists.running);
    await sleep(300);
    lists.running -= 1;
    if (query.mark !== 7 || lists.refused === 1) return search(query, cursor, limit);
    lists.refused += 1;
    throw Object.assign(new Error('4 listings of flows run already'), { code: 'busy' });
  };
  await page.locator('#live-button').click();
  await page.locator('#filter').pressSequentially('tcp mark=7');
  await expect.poll(() => lists.refused).toBe(1);
  const faults = new Set<string>();
  const count = async () => {
    for (const it of await page.locator('#flows-view .fault').allTextContents()) faults.add(it);
    return textOf(page, '#flow-count');
  };
  await expect.poll(count).toBe('1–1');
  expect([...faults].filter((it) => it !== '')).toEqual([]);
  expect(lists.atOnce).toBe(1);
});
