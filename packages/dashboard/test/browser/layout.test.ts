import { expect, it } from 'vitest';
import { sampleFlow } from '../../../admin-api/test/fixtures/fake-node.ts';
import { open, server, usePages } from '../support/page-suite.ts';
import { mixedExplanation, night, scenes } from '../support/scenes.ts';

usePages();

const host = '2001:db8:1111:2222:3333:4444:5555:666';
const wideFlow = sampleFlow({
  original: { src: `${host}1`, dst: `${host}2`, sport: 40_000, dport: 44_300 },
  reply: { src: `${host}3`, dst: `${host}4`, sport: 44_300, dport: 40_000 },
  zone: 65_535,
  mark: 0xffff_ffff,
});

it.each(Object.keys(scenes))('%s: nothing is cut off', { tags: ['long'] }, async (scene) => {
  server.node.current = scenes[scene]();
  server.events = night;
  const watched = await open({ viewport: { width: 1366, height: 768 } });
  const { page } = watched;
  const newest = await page.locator('#timeline [data-kind=failover]').boundingBox();
  expect(newest.y + newest.height, 'the timeline begins on the first screen').toBeLessThan(768);
  for (const more of await page.locator('.card summary').all()) await more.click();
  await expectFit(watched);
  expect(await watched.accessibilityFaults()).toEqual([]);
  await page.locator('#raft-link').click();
  await page.locator('figure').first().waitFor();
  await expectFit(watched);
  expect(watched.faults).toEqual([]);
});

it.each(['light', 'dark'])(
  '%s: flows with IPv6 and NAT fit, and so does their explanation',
  { tags: ['long'] },
  async (colorScheme) => {
    server.node.table = [wideFlow, sampleFlow()];
    const { key } = mixedExplanation().flows[0].flow;
    const loss = {
      reason: 'nat-to-firewall',
      cause: `It has NAT to ${host}4.`,
      remedy: 'Use a VIP.',
    };
    server.node.explained = {
      matched: 300,
      flows: [{ flow: { ...wideFlow, key }, survives: false, members: ['fw1'], ...loss }],
      unanswered: [],
    };
    const watched = await open({ view: 'flows', colorScheme });
    const { page } = watched;
    await page.locator('#filter').fill('tcp');
    await page.locator('#unreplicated-rows tr').first().waitFor();
    await page.locator('#talkers li').first().waitFor();
    await page.locator('#flow-rows button').first().waitFor();
    await expectFit(watched);
    expect(await watched.accessibilityFaults()).toEqual([]);
    await page.locator('#flow-rows button').first().click();
    await page.locator('#explanation article').waitFor();
    await expectFit(watched);
    expect(await watched.accessibilityFaults()).toEqual([]);
  },
);

async function expectFit(watched): Promise<void> {
  for (const width of [1366, 1024, 390]) {
    await watched.page.setViewportSize({ width, height: 768 });
    await expect.poll(() => watched.cutOff(), { message: `at ${width} px` }).toEqual([]);
  }
}
