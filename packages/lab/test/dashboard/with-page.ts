import { join } from 'node:path';
import { expect } from 'vitest';
import { launchBrowser, WatchedPage } from '../../../dashboard/test/support/watched-page.ts';
import type { Firewall } from '../../src/index.ts';
import { PageDoor } from '../../src/page-door.ts';

/** `npm run screenshots` names the directory for the manual's pictures. */
const PICTURES = process.env['RAFTWALL_SCREENSHOTS'];

export const DESK = { width: 1366, height: 768 };
export const PHONE = { width: 390, height: 1400 };

/** Opens a firewall's dashboard. Afterwards it must be accessible, and must have logged no error. */
export async function withPage(
  firewall: Firewall,
  work: (watched: WatchedPage) => Promise<void>,
): Promise<void> {
  const browser = await launchBrowser();
  const door = await PageDoor.open(firewall.raftwall.socket);
  try {
    const watched = await WatchedPage.open(browser, door.origin, { viewport: DESK });
    await work(watched);
    expect(await watched.accessibilityFaults()).toEqual([]);
    expect(watched.faults).toEqual([]);
  } finally {
    await browser.close();
    door.close();
  }
}

/** Checks that the page fits. If pictures are wanted, it takes one in each theme. */
export async function checkPicture(
  watched: WatchedPage,
  name: string,
  viewport: typeof DESK,
): Promise<void> {
  const { page } = watched;
  await page.setViewportSize(viewport);
  expect(await watched.cutOff()).toEqual([]);
  if (PICTURES === undefined) return;
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(PICTURES, `${name}-${colorScheme}.png`) });
  }
}
