import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { sampleFlow } from '../../../admin-api/test/fixtures/fake-node.ts';
import { plannedStatus } from '../../../admin-api/test/fixtures/planned-status.ts';
import { bySize } from '../../../raft-ts/test/size.ts';
import { wellStatus } from '../support/page-server.ts';
import { browser, open, server, textOf, usePages } from '../support/page-suite.ts';
import { eventAt, night } from '../support/scenes.ts';
import { skipToNextPoll } from '../support/watched-page.ts';

usePages();

/** What has the focus: an id, or the text. */
const focused = (page: Page) =>
  page.evaluate(() => {
    const element = document.activeElement;
    return element?.id || element?.getAttribute('aria-label') || element?.textContent?.trim() || '';
  });

describe('what the page shows', () => {
  it('the cluster, and changes as they come', async () => {
    const { page, faults } = await open();
    expect(await textOf(page, '#verdict strong')).toBe(
      'fw1 carries the traffic. fw2 and fw3 can take over. Sessions would survive a failure now.',
    );
    const [first, second, third] = wellStatus('fw2').members;
    const dead = {
      reachable: false,
      state: 'unknown',
      connectionError: '<i>refused</i>',
      lastContactMs: 12_000,
    };
    server.node.current = wellStatus('fw2', {
      members: [{ ...first!, version: '0.2.0' }, second!, { ...third!, ...dead }],
    });
    await page.locator('[data-firewall=fw2][data-state="carries the traffic"]').waitFor();
    expect(await page.locator('#verdict').getAttribute('data-tone')).toBe('bad');
    expect(await textOf(page, 'tr[data-member=fw1] [data-label=Version]')).toBe('0.2.0');
    const lost = '[data-problem=member-unreachable]';
    expect(await textOf(page, `${lost} .badge`)).toContain('error');
    expect(await textOf(page, `${lost} code`)).toBe('systemctl status raftwalld');
    expect(await textOf(page, `${lost} .message`)).toBe('fw3 is unreachable.');
    expect(await textOf(page, '#announcer')).toMatch(
      /^fw2 carries the traffic\. fw1 can .* fw3 is unreachable\.$/,
    );
    expect(await textOf(page, 'tr[data-member=fw3][data-state=unknown]')).toContain(
      '<i>refused</i>; last contact 12s ago',
    );
    expect(faults).toEqual([]);
  });

  it('what passes each firewall, in a routed cluster only', async () => {
    const { page, faults } = await open({ skipsTime: true });
    expect(await textOf(page, '#firewalls')).not.toContain('TCP flows');
    const traffic = { forwards: true, packetsPerSecond: 12_000, tcpFlows: 70 };
    const members = wellStatus('fw1').members.map((it) =>
      it.id === 'fw3' ? it : { ...it, traffic },
    );
    server.node.current = { ...wellStatus('fw1', { members }), routed: true };
    await skipToNextPoll(page);
    await page.locator('[data-firewall=fw2][data-state="carries traffic"]').waitFor();
    expect(await textOf(page, '[data-firewall=fw2] .card-facts')).toBe(
      'BACKUP · 12,000 packets/s · 70 TCP flows',
    );
    expect(await textOf(page, '[data-firewall=fw3] .card-facts')).toBe('BACKUP');
    const owners = [
      { id: 'fw1', buckets: 90, share: 0.75 },
      { id: 'fw2', buckets: 30, share: 0.25 },
    ];
    server.node.current = {
      ...server.node.current,
      steering: { buckets: 120, revision: 1, home: null, tiedBuckets: 0, owners },
    };
    await skipToNextPoll(page);
    await expect
      .poll(() => textOf(page, '#firewalls'))
      .toMatch(/share 75 %.*share 25 %.*share 0 %/);
    expect(faults).toEqual([]);
  });

  it('markup and control characters in an event stay text', async () => {
    const text = '<img src=x><b>&amp;</b>\u001b[2J\0\r\u009b\u202e';
    const shown = String.raw`<img src=x><b>&amp;</b>\u{1b}[2J\u{0}\u{d}\u{9b}\u{202e}`;
    server.events = [eventAt(12, { node: text, kind: text, message: text, sample: [text] })];
    server.warnings = [text];
    const { page, faults } = await open();
    expect(await textOf(page, '#timeline [data-kind]')).toBe(`03:12:00${shown}○${shown.repeat(3)}`);
    expect(await textOf(page, '#timeline .day')).toBe('Friday, 2026-01-02');
    expect(await textOf(page, '#timeline-warnings')).toContain(shown);
    await page.locator('#raft-link').click();
    server.node.emit({ atMs: 0, kind: 'activation', message: text, details: { node: text } });
    expect(await textOf(page, '#node-events .message')).toBe(`${shown} node=${shown}`);
    expect(await page.locator('main img').count()).toBe(0);
    expect(faults).toEqual([]);
  });

  it('charts that have drawn something', { tags: ['long'] }, async () => {
    const { page, faults } = await open({ view: 'raft' });
    await expect.poll(() => page.locator('figure b').allInnerTexts()).toContain('2');
    const drawn = await page.locator('figure canvas').evaluateAll((canvases) =>
      canvases.map((canvas) => {
        const { width, height } = canvas as HTMLCanvasElement;
        const pixels = (canvas as HTMLCanvasElement)
          .getContext('2d')
          ?.getImageData(0, 0, width, height).data;
        return pixels?.some((value) => value !== 0);
      }),
    );
    expect(drawn).toEqual([true, true, true, true]);
    expect(faults).toEqual([]);
  });
});

describe('charts', () => {
  it('open with the last ten minutes, and so do the events', async () => {
    const bucket = (le, count) => `raftwall_raft_proposal_seconds_bucket{le="${le}"} ${count}\n`;
    server.history = Array.from({ length: 119 }, (_, at) => ({
      ageMs: 595_000 - 5_000 * at,
      metrics: bucket(0.004, at) + bucket('+Inf', at),
      flows: 2,
      commitIndex: 1,
      kernelIndex: 1,
    }));
    server.node.recentEvents = () => [
      { atMs: Date.now() - 500_000, kind: 'vrrp', message: 'long ago', details: {} },
    ];
    const { page } = await open({ view: 'raft' });
    await expect.poll(() => textOf(page, '#node-events')).toContain('long ago');
    await expect
      .poll(() => linePixels(page.locator('figure', { hasText: 'Commit latency' })))
      .toBeGreaterThan(150);
  });

  it('a latency that is known of single moments only is a dot, and then a line', {
    tags: ['long'],
  }, async () => {
    const { page } = await open({ view: 'raft', skipsTime: true });
    const latency = page.locator('figure', { hasText: 'Commit latency' });
    const value = latency.locator('b').first();
    await expect.poll(() => page.locator('figure b').allInnerTexts()).toContain('2');
    server.commitAfter(0.003);
    await skipToNextPoll(page);
    await expect.poll(() => value.textContent()).toMatch(/ms$/);
    const dot = await linePixels(latency);
    expect(dot).toBeGreaterThan(0);
    await skipToNextPoll(page);
    await expect.poll(() => value.textContent()).toBe('–');
    server.commitAfter(0.003);
    await skipToNextPoll(page);
    await expect.poll(() => value.textContent()).toMatch(/ms$/);
    // At least the two seconds between two looks, of the minute that the chart is wide.
    const width = await latency.locator('canvas').evaluate((canvas) => canvas.clientWidth);
    await expect.poll(() => linePixels(latency)).toBeGreaterThan(width / 60);
  });

  it.each([390, 760, 1280])(
    '%d pixels wide: captions are of one height, whatever they say',
    { tags: ['long'] },
    async (width) => {
      const { page } = await open({
        view: 'raft',
        viewport: { width, height: 900 },
        skipsTime: true,
      });
      await expect.poll(() => page.locator('figure b').allInnerTexts()).toContain('2');
      server.commitAfter(0.123);
      await skipToNextPoll(page);
      const latency = page.locator('figure', { hasText: 'Commit latency' }).locator('b').first();
      await expect.poll(() => latency.textContent()).toMatch(/ms$/);
      const heights = await page
        .locator('figcaption')
        .evaluateAll((captions) => captions.map((it) => it.getBoundingClientRect().height));
      expect(new Set(heights).size).toBe(1);
    },
  );
});

/** Pixels of a chart in the colour of its first line. */
function linePixels(figure: Locator): Promise<number> {
  return figure.evaluate((element) => {
    const canvas = element.querySelector('canvas')!;
    const { color } = getComputedStyle(element.querySelector('.swatch')!);
    const [red, green, blue] = color.match(/\d+/g)!.map(Number);
    const { width, height } = canvas;
    const pixels = canvas.getContext('2d')!.getImageData(0, 0, width, height).data;
    let count = 0;
    for (let at = 0; at < pixels.length; at += 4) {
      const isSame = pixels[at] === red && pixels[at + 1] === green && pixels[at + 2] === blue;
      if (isSame && pixels[at + 3] === 255) count += 1;
    }
    return count;
  });
}

it('V5 shows planned work in place of its problems', async () => {
  server.node.current = plannedStatus();
  const { page } = await open();
  await expect.poll(() => textOf(page, '#verdict')).toContain('planned fw2 restarts.');
  expect(await textOf(page, '#verdict')).not.toContain('member-unreachable');
});

describe('flows', () => {
  it('by pages, with a filter and an explanation, and never the whole table', async () => {
    const { page, faults, requests } = await open({ view: 'flows' });
    const count = () => textOf(page, '#flow-count');
    await expect.poll(count).toBe('1–50');
    await page.locator('#page-next').click();
    await page.locator('#page-next').and(page.locator(':enabled')).click();
    await expect.poll(count).toBe('101–120');
    expect(await page.locator('#page-next').isDisabled()).toBe(true);
    await page.keyboard.press('p');
    await expect.poll(count).toBe('51–100');
    await page.locator('#filter').fill('tcp mark=7');
    await expect.poll(count).toBe('1–1');
    expect(await page.locator('#flow-rows tr').count()).toBe(1);
    const flow = server.node.table[7];
    const survivor = {
      flow,
      survives: true,
      members: ['fw1', 'fw2'],
      reason: null,
      cause: null,
      remedy: null,
    };
    server.node.explained = { matched: 1, flows: [survivor], unanswered: [] };
    await page.locator('#flow-rows [data-label=To]').click();
    expect(await textOf(page, '#explanation dl')).toMatch(/^Survives● yesIn kernelfw1 and fw2/);
    expect(server.node.explainQueries).toContainEqual(expect.objectContaining({ key: flow.key }));
    await page.keyboard.press('Escape');
    await page.locator('#filter').fill('tcp nonsense');
    await expect.poll(() => textOf(page, '#filter-fault')).toMatch(/“nonsense” is not an address/);
    const listings = requests.filter((path) => path.startsWith('/v1/flows'));
    for (const path of listings) {
      const query = new URLSearchParams(path.split('?')[1]);
      expect(Number(query.get('limit'))).toBeLessThanOrEqual(1000);
      expect(query.get('cursor')).not.toBeNull();
    }
    expect(faults).toEqual([]);
  });

  it('live, or held', async () => {
    const { page } = await open({ view: 'flows', skipsTime: true });
    await expect.poll(() => textOf(page, '#flow-count')).toBe('1–50');
    server.node.table = [sampleFlow({ node: 'fw9' })];
    await skipToNextPoll(page);
    await expect.poll(() => textOf(page, '#flow-count')).toBe('1–1');
    await page.locator('#live-button').click();
    const before = server.node.table;
    server.node.table = [];
    await page.locator('#filter').fill('udp');
    await expect.poll(() => textOf(page, '#flow-count')).toBe('none');
    server.node.table = before;
    await page.locator('#filter').fill('tcp');
    await expect.poll(() => textOf(page, '#flow-count')).toBe('1–1');
    expect(await page.locator('#live-button').getAttribute('aria-pressed')).toBe('false');
  });
});

describe('when the node is away', () => {
  it('the page says since when, and goes on by itself when it is back', async () => {
    const { page } = await open({ skipsTime: true });
    await server.halt();
    await skipToNextPoll(page);
    await page.locator('#verdict', { hasText: /No answer since \d\d:\d\d:\d\d/ }).waitFor();
    expect(await textOf(page, '#link')).toContain('no answer');
    await server.restart();
    await skipToNextPoll(page);
    await page.locator('#link', { hasText: 'live' }).waitFor();
    expect(await textOf(page, '#verdict strong')).toMatch(/^fw1 carries/);
    await expect.poll(() => server.node.listeners.size).toBe(1);
  });
});

describe('where tokens are wanted', () => {
  it('one is asked for, kept for the tab alone, sent, and forgotten on demand', async () => {
    await server.requireToken('secret');
    const page = await browser.newPage();
    await page.goto(server.origin);
    await page.locator('#token:focus').waitFor();
    expect(await page.locator('[data-firewall]').count()).toBe(0);
    await page.locator('#token').fill('wrong');
    await page.keyboard.press('Enter');
    await page.getByText('The token is not valid.').waitFor();
    await page.locator('#token').fill('secret');
    await page.keyboard.press('Enter');
    await page.locator('[data-firewall]').first().waitFor();
    expect(await page.locator('#token').isVisible()).toBe(false);
    await page.locator('#timeline li').waitFor();
    await page.keyboard.press('2');
    await page.locator('#flow-rows tr', { hasText: 'ESTABLISHED' }).first().waitFor();
    await expect.poll(() => server.node.listeners.size).toBe(1);
    const kept = await page.evaluate(() => [
      Object.values(sessionStorage),
      JSON.stringify(localStorage) + document.cookie + location.href,
    ]);
    expect(kept[0]).toEqual(['secret']);
    expect(kept[1]).not.toContain('secret');
    await page.reload();
    await page.locator('#flow-rows tr').first().waitFor();
    await page.locator('#token-button').click();
    await page.locator('#token:focus').waitFor();
    expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
    await page.close();
  });
});

describe('by keyboard', () => {
  it('the focus goes through the page in the order of reading', async () => {
    const { page } = await open({ view: 'flows' });
    await page.locator('#page-next').and(page.locator(':enabled')).waitFor();
    const order: string[] = [];
    for (let step = 0; step < 10; step += 1) {
      await page.keyboard.press('Tab');
      order.push(await focused(page));
    }
    expect(order).toEqual([
      'Skip to the content',
      'overview-link',
      'flows-link',
      'raft-link',
      'filter',
      'theme-button',
      'help-button',
      'live-button',
      'page-next',
      'Explain',
    ]);
  });

  it('shortcuts: views, filter, theme, and their list under ?, which gives the focus back', async () => {
    const { page } = await open();
    await page.keyboard.press('2');
    expect(await focused(page)).toBe('flows-view');
    await page.keyboard.press('/');
    expect(await focused(page)).toBe('filter');
    await page.keyboard.type('t4?');
    expect(await page.locator('#filter').inputValue()).toBe('t4?');
    expect(await page.locator('dialog[open]').count()).toBe(0);
    await page.locator('#help-button').focus();
    await page.keyboard.press('?');
    expect(await page.locator('#help[open] kbd').allInnerTexts()).toEqual([
      ...['1', '2', '3', '/', 'l', 'n', 'p', 't', '?'],
    ]);
    await page.locator('#shortcuts-on').uncheck();
    await page.keyboard.press('Escape');
    expect(await focused(page)).toBe('help-button');
    await page.keyboard.press('1');
    expect(await focused(page)).toBe('help-button');
  });

  it('the skip link leads to the content', { tags: ['long'] }, async () => {
    const { page } = await open();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    expect(await focused(page)).toBe('main');
  });
});

describe('themes', () => {
  const background = (page: Page) =>
    page.evaluate(() => getComputedStyle(document.body).backgroundColor);

  it('follow the system, or the choice, which outlives the page', async () => {
    const { page } = await open({ colorScheme: 'dark' });
    const dark = await background(page);
    await page.keyboard.press('t');
    expect(await textOf(page, '#theme-button')).toBe('Theme: light');
    const light = await background(page);
    expect(light).not.toBe(dark);
    await page.reload();
    expect(await background(page)).toBe(light);
    await page.keyboard.press('t');
    expect(await background(page)).toBe(dark);
  });

  const schemes = bySize<('light' | 'dark')[]>({ gate: ['light'], long: ['light', 'dark'] });

  it.each(schemes)('%s: axe-core finds nothing wrong', async (colorScheme) => {
    server.events = night;
    const watched = await open({ colorScheme });
    const { page } = watched;
    await page.locator('#timeline samp').waitFor();
    expect(await watched.accessibilityFaults()).toEqual([]);
    const members = wellStatus().members.map((it) => ({ ...it, reachable: false, ready: false }));
    server.node.current = wellStatus('fw1', { quorum: false, leader: null, members });
    await page.locator('#verdict[data-tone=bad]').waitFor();
    expect(await watched.accessibilityFaults()).toEqual([]);
    await page.keyboard.press('3');
    await page.locator('figure').first().waitFor();
    expect(await watched.accessibilityFaults()).toEqual([]);
    await page.keyboard.press('?');
    expect(await watched.accessibilityFaults()).toEqual([]);
  });
});
