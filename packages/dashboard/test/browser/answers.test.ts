import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { sampleCoverage, sampleFlow } from '../../../admin-api/test/fixtures/fake-node.ts';
import { refusal, wellStatus } from '../support/page-server.ts';
import { open, server, textOf, usePages } from '../support/page-suite.ts';
import { eventAt, mixedExplanation, rulesDiffer } from '../support/scenes.ts';

usePages();

const soon = { timeout: 5_000 };
const cellsOf = (page: Page, label: string) => () =>
  page.locator(`#flow-table [data-label=${label}]:visible`).allTextContents();

async function openFlows(): Promise<Page> {
  const { page } = await open({ view: 'flows' });
  await page.locator('#flow-rows [data-key]').first().waitFor();
  return page;
}

describe('a search', () => {
  it('lists the replicated and the masqueraded connection of a client', async () => {
    server.node.table = [sampleFlow()];
    server.node.explained = mixedExplanation();
    const page = await openFlows();
    expect(server.node.explainQueries).toEqual([]);
    await page.locator('#filter').fill('192.168.0.2');
    await expect.poll(cellsOf(page, 'To'), soon).toEqual(['192.168.1.2:8443', '192.168.1.2:22']);
    expect(server.node.explainQueries).toMatchObject([{ endpoints: '192.168.0.2' }]);
    await page
      .locator('#flow-table tr', { hasText: 'not replicated' })
      .getByText('Explain')
      .click();
    await page.locator('#explanation article').first().waitFor();
    expect(server.node.explainQueries[1].key).toBe(mixedExplanation().flows[0].flow.key);
  });

  it('reports it if the kernel cannot be searched', { tags: ['long'] }, async () => {
    server.node.explain = () => Promise.reject(refusal('busy', 'try later'));
    const page = await openFlows();
    await page.locator('#filter').fill('mark=7');
    await page.getByText('Could not search the unreplicated flows: try later').waitFor(soon);
    expect(await cellsOf(page, 'To')()).toHaveLength(1);
  });

  it.each([
    ['is cut off', (route) => route.abort(), /Could not list the flows: raftwalld cannot be/],
    [
      'gets an error page',
      (route) => route.fulfill({ status: 502, body: '<p>' }),
      /Could not list/,
    ],
    ['hangs', () => undefined, /Loading/],
  ])('that %s leaves no earlier rows', async (_, handler, text) => {
    const page = await openFlows();
    await page.route('**/v1/flows?*', handler);
    await page.locator('#filter').fill('udp');
    await expect.poll(cellsOf(page, 'To'), soon).toEqual([]);
    await expect.poll(() => textOf(page, '#flows-view'), soon).toMatch(text);
    expect(await textOf(page, '#flow-count')).toBe('');
    expect(await page.locator('#talkers li').count()).toBe(0);
  });

  it('takes a state in any case, and a service as the page prints it', async () => {
    const [{ flow }] = mixedExplanation().flows;
    server.node.table = [flow, sampleFlow({ state: 'TIME_WAIT' })];
    const page = await openFlows();
    await page.locator('#talkers', { hasText: 'tcp/8443' }).waitFor();
    for (const [search, found] of [
      ['Established', '192.168.1.2:8443'],
      ['Time_Wait', '192.168.1.2:22'],
      ['tcp/8443', '192.168.1.2:8443'],
    ]) {
      await page.locator('#filter').fill(search);
      await expect.poll(cellsOf(page, 'To'), { ...soon, message: search }).toEqual([found]);
    }
  });

  it('is kept in the URL, through a reload, another view and the back button', async () => {
    const { page } = await open();
    const count = () => textOf(page, '#flow-count');
    await page.locator('#filter').fill('tcp mark=7');
    await expect.poll(count).toBe('1–1');
    await page.reload();
    expect(await page.locator('#filter').inputValue()).toBe('tcp mark=7');
    await expect.poll(count).toBe('1–1');
    expect(page.url()).toBe(`${server.origin}/?search=tcp+mark%3D7#flows`);
    await page.locator('#raft-link').click();
    await page.locator('#filter').fill('udp');
    await expect.poll(count).toBe('none');
    await page.goBack();
    await page.goBack();
    await expect.poll(count).toBe('1–1');
  });
});

it('Next, clicked twice on a slow link, shows the third page', async () => {
  const page = await openFlows();
  await page.route('**/v1/flows?*', (route) => sleep(500).then(() => route.continue()));
  await page.locator('#page-next').dblclick();
  await expect.poll(() => textOf(page, '#flow-count')).toMatch(/^101–/);
  expect(await textOf(page, '#flow-count')).toBe('101–120');
  expect(await page.locator('#flow-rows tr').first().textContent()).toContain('0x64');
});

it('the timeline shows no other events than those that were asked for', async () => {
  server.events = [eventAt(1), eventAt(30)];
  const { page } = await open();
  await page.getByText('Event 30.').waitFor();
  server.timelineError = refusal('not-ready', 'the disk hangs');
  await page.locator('#timeline-until').fill('2026-01-02T03:12');
  await page.getByText('Could not read the timeline: the disk hangs').waitFor();
  expect(await page.locator('#timeline .message').count()).toBe(0);
});

it('details and the focus stay when a number in the verdict changes', async () => {
  const statusWith = (flows: number) => {
    const { unreplicated, classes } = sampleCoverage();
    const coverage = sampleCoverage({
      forwarded: 30 + flows,
      unreplicated: { ...unreplicated, 'nat-to-firewall': flows },
      classes: [{ ...classes[0], flows }],
    });
    const members = wellStatus().members.map((it) => ({ ...it, reachable: it.id !== 'fw3' }));
    return wellStatus('fw1', { coverage, members });
  };
  server.node.current = statusWith(10);
  const { page } = await open();
  const openStates = () =>
    page.locator('#verdict details').evaluateAll((all) => all.map((it) => it.open));
  await page.locator('#verdict summary').first().click();
  await page.locator('#verdict summary').nth(1).click();
  expect(await openStates()).toEqual([false, true]);
  const code = await page.locator('#verdict li:has(:focus)').getAttribute('data-problem');
  server.node.current = statusWith(11);
  await page.locator('#verdict', { hasText: '11 of 41' }).waitFor();
  expect(await openStates()).toEqual([false, true]);
  expect(await page.locator(`[data-problem=${code}] summary:focus`).count()).toBe(1);
});

it('the card of a standby shows that its rules differ from those of the MASTER', async () => {
  server.node.current = rulesDiffer(['fw1', 'fw2'], ['fw3']);
  const { page } = await open();
  const tones = await page
    .locator('[data-firewall]')
    .evaluateAll((cards) => cards.map((it) => it.dataset.tone));
  expect(tones).toEqual(['active', 'good', 'bad']);
  expect(await textOf(page, '[data-firewall=fw3]')).toContain('The rules of ip filter differ.');
  expect(await page.locator('[data-member=fw3] .good').count()).toBe(0);
});
