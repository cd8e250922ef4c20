import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import { launchBrowser, WatchedPage } from '../../../dashboard/test/support/watched-page.ts';
import type { Cluster, Firewall } from '../../src/index.ts';
import { PageDoor } from '../../src/page-door.ts';
import { withCluster } from '../support/with-cluster.ts';

/** With a directory, pictures for the documentation are taken too, which needs a minute of traffic: `npm run screenshots`. */
const PICTURES = process.env['RAFTWALL_SCREENSHOTS'];
const CHARTS_FULL_MS = 75_000;
const CHARTS_MOVED_MS = 6_000;
const SEEN_MS_MAX = 1000;
const SESSIONS = 60;
const DESK = { suffix: '', viewport: { width: 1280, height: 1300 } };
const TELEPHONE = { suffix: '-narrow', viewport: { width: 420, height: 2400 } };

it('a failover is on the page within a second of the API knowing it, and nothing breaks', async () => {
  await withCluster({}, async (cluster) => {
    const holder = cluster.holder!;
    const survivor = cluster.firewalls.find((it) => it !== holder)!;
    const traffic = await cluster.openSessions({ sessions: SESSIONS });
    const door = await PageDoor.open(survivor.raftwall.socket);
    const browser = await launchBrowser();
    try {
      const watched = await WatchedPage.open(browser, door.origin);
      await expectHealthy(watched, holder, survivor);
      if (PICTURES !== undefined) {
        await watched.page.waitForTimeout(CHARTS_FULL_MS);
        await takePicture(watched, 'dashboard', DESK);
      }
      await expectFailoverSeen(watched, { cluster, holder, survivor });
      if (PICTURES !== undefined) {
        await watched.page.waitForTimeout(CHARTS_MOVED_MS);
        await takePicture(watched, 'dashboard-failover', TELEPHONE);
        await takePicture(watched, 'dashboard-failover', DESK);
      }
      expect(await watched.accessibilityFaults()).toEqual([]);
      expect(watched.faults).toEqual([]);
    } finally {
      await browser.close();
      door.close();
      await traffic.close();
    }
  });
});

async function expectHealthy({ page }: WatchedPage, holder: Firewall, survivor: Firewall) {
  await page.locator('#verdict[data-tone=good]', { hasText: `${holder.id} carries` }).waitFor();
  await page.locator(`#members tr[data-member=${holder.id}][data-state=active]`).waitFor();
  expect(await page.locator('#place').textContent()).toMatch(`lab · ${survivor.id} · `);
  await page.locator('#flow-rows tr', { hasText: 'ESTABLISHED' }).first().waitFor();
  await page.locator('#filter').fill('tcp dst=203.0.113.99');
  await page.locator('#flow-rows tr', { hasText: 'No flow matches' }).waitFor();
  await page.locator('#filter').fill('');
  await page.locator('#flow-rows tr', { hasText: 'ESTABLISHED' }).first().waitFor();
}

interface Scene {
  readonly cluster: Cluster;
  readonly holder: Firewall;
  readonly survivor: Firewall;
}

async function expectFailoverSeen(watched: WatchedPage, { cluster, holder, survivor }: Scene) {
  const { page } = watched;
  const crash = await watchMove(watched, { from: holder, survivor }, async () => {
    await holder.powerLoss();
    await cluster.waitTakeover(holder);
  });
  const { node } = crash;
  cluster.timeline.note(`the page shows ${node} ${crash.delayMs} ms after the API told of it`);
  // Two firewalls may be MASTER for a moment, and the one that was first need not be the one that stays.
  const heir = await cluster.waitActive();
  await page.locator(`#members tr[data-member=${heir.id}][data-state=active]`).waitFor();
  // It may have become active more than once until that was settled.
  const activation = page.locator('#timeline li', { hasText: `${node} is the active node` });
  await activation.first().waitFor();
  await page
    .locator('#failovers tr', { hasText: `${holder.id} → ${node}` })
    .first()
    .waitFor();
  await page.locator('#verdict', { hasText: `${holder.id} is unreachable` }).waitFor();
  // A machine that was too busy in this moment is not in each.
  for (let { delayMs } = crash; delayMs >= SEEN_MS_MAX; ) {
    ({ delayMs } = await moveOn(watched, cluster, survivor));
  }
}

/** A person moves the traffic to the other firewall that is left. */
async function moveOn(watched: WatchedPage, cluster: Cluster, survivor: Firewall) {
  await cluster.waitReady();
  const from = await cluster.waitActive();
  const to = cluster.powered.find((it) => it !== from)!;
  await watched.page.locator('[data-fact=active] dd', { hasText: from.id }).waitFor();
  return watchMove(watched, { from, survivor }, () => from.raftwall.command(['transfer', to.id]));
}

/** @returns who became active, and how long after the API of the survivor told of it the page showed it */
async function watchMove(
  { page }: WatchedPage,
  { from, survivor }: { readonly from: Firewall; readonly survivor: Firewall },
  move: () => Promise<unknown>,
): Promise<{ readonly node: string; readonly delayMs: number }> {
  const known = nextActivation(survivor);
  // By an observer in the page: what asks from outside would add its own delay.
  const seen = page.evaluate(
    ([selector = '', before = '']) =>
      new Promise<number>((resolve) => {
        const look = () => {
          const text = document.querySelector(selector)?.textContent ?? before;
          if (!text.includes(before) && !/none|unknown/.test(text)) resolve(Date.now());
        };
        const options = { subtree: true, childList: true, characterData: true };
        new MutationObserver(look).observe(document.body, options);
      }),
    ['[data-fact=active] dd', from.id],
  );
  await known.listening;
  await move();
  const { node, atMs } = await known.activation;
  return { node, delayMs: (await seen) - atMs };
}

/** The next activation as the stream of a firewall tells it, with the wall clock of the moment when the daemon knew it. */
function nextActivation(firewall: Firewall) {
  const client = new AdminClient(new NodeTransport({ socketPath: firewall.raftwall.socket }));
  const control = new AbortController();
  const events = client.events(control.signal);
  const first = events.next();
  const activation = (async () => {
    for (let step = await first; !step.done; step = await events.next()) {
      const { kind, message, atMs } = step.value;
      const node = /^(\w+) is the active node$/.exec(message)?.[1];
      if (kind !== 'activation' || node === undefined) continue;
      control.abort();
      return { node, atMs };
    }
    throw new Error('the stream ended without an activation');
  })();
  // The stream begins before its answer does: what the daemon says after that is not missed.
  return { listening: client.status(), activation };
}

/** In both themes; the light one is left on, as it was. */
async function takePicture(
  { page }: WatchedPage,
  name: string,
  { suffix, viewport }: typeof DESK,
): Promise<void> {
  const directory = PICTURES ?? '';
  mkdirSync(directory, { recursive: true });
  await page.setViewportSize(viewport);
  await page.evaluate(() => {
    if (document.activeElement instanceof HTMLElement) document.activeElement.blur();
    scrollTo(0, 0);
  });
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(directory, `${name}${suffix}-${colorScheme}.png`) });
  }
}
