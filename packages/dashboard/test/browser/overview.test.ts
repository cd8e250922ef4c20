import { describe, expect, it } from 'vitest';
import { open, server, textOf, usePages } from '../support/page-suite.ts';
import { eventAt, scenes } from '../support/scenes.ts';

usePages();

async function openScene(name: keyof typeof scenes) {
  server.node.current = scenes[name]();
  return await open();
}

describe('the cards', { tags: ['long'] }, () => {
  it('show networks and VIPs, and leave Raft to its own view', async () => {
    const { page, requests } = await openScene('a healthy pair');
    expect(await textOf(page, '[data-firewall=fw1] [data-interface=eth1]')).toBe(
      'eth110.0.1.0/24VIP 10.0.1.1●working',
    );
    expect(await textOf(page, '#survival')).toMatch(/100 %.*40 of 40 sessions/);
    expect(await textOf(page, '#overview-view')).not.toMatch(/leader|follower|epoch|term\b/i);
    expect(requests.filter((it) => /flows|metrics|explain/.test(it))).toEqual([]);
    await page.locator('#raft-link').click();
    await page.getByText('term 3').waitFor();
    await page.goBack();
    await page.locator('#survival').waitFor();
  });

  it('show a lost carrier on a firewall that has no peer to compare with', async () => {
    const { page } = await openScene('a member down');
    expect(await textOf(page, '[data-interface=eth1] .badge')).toBe('✕down');
    expect(await textOf(page, '[data-interface=eth0]')).toMatch(/untestedno other firewall/);
    expect(await textOf(page, '[data-firewall=fw2]')).toMatch(/unreachable.*1m 35s ago.*unknown/);
  });

  it('put the failing one of 200 interfaces first, and keep the rest open through updates', async () => {
    const { page } = await openScene('200 interfaces');
    expect(await page.locator('[data-firewall=fw2] li').first().textContent()).toMatch(
      /^bond0\.199.*failing.*does not reach/,
    );
    await page.locator('[data-firewall=fw1]').getByText('197 more: all working').click();
    server.node.current.members[0].traffic.packetsPerSecond = 77;
    await page.getByText('77 packets/s').waitFor();
    expect(await page.locator('[data-firewall=fw1] li:visible').count()).toBe(200);
  });

  it('raise no alarm for a member of another release, or without network checks', async () => {
    const { page } = await openScene('a member of 0.5.0 without network checks');
    expect(await textOf(page, '[data-firewall=fw2][data-tone=good]')).toMatch(
      /release 0\.5\.0.*No network checks are reported/,
    );
    expect(await page.locator('.cards :is(.bad, .warning)').count()).toBe(0);
  });

  it('explain an example of the unreplicated flows', async () => {
    const { page } = await openScene('long names and unreplicated flows');
    await page.getByText('10 not replicated (tcp)').click();
    await page.getByText('It may have ended.').waitFor();
    expect(server.node.explainQueries).toMatchObject([{ key: server.node.table[0].key }]);
  });
});

it('the timeline goes back by pages, or to a time', { tags: ['long'] }, async () => {
  server.events = Array.from({ length: 150 }, (_, minute) => eventAt(minute));
  const { page } = await open();
  const newest = () => page.locator('#timeline .message').first().textContent();
  await expect.poll(newest).toBe('Event 149.');
  await page.locator('#timeline-older').click();
  await expect.poll(newest).toBe('Event 50.');
  expect(await page.locator('#timeline-until').inputValue()).toBe('2026-01-02T03:50');
  expect(await page.locator('#timeline-older').isDisabled()).toBe(true);
  await page.locator('#timeline-until').fill('2026-01-02T03:12');
  await expect.poll(newest).toBe('Event 12.');
  await page.locator('#timeline-newest').click();
  await expect.poll(newest).toBe('Event 149.');
  server.events.push(eventAt(150));
  await expect.poll(newest).toBe('Event 150.');
});
