import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import { PageServer } from './page-server.ts';
import { launchBrowser, WatchedPage, type WatchOptions } from './watched-page.ts';

export let browser: Browser;
export let server: PageServer;
const opened: WatchedPage[] = [];

/** Gives the file a browser, and each of its tests a server. */
export function usePages(): void {
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser.close());
  beforeEach(async () => {
    server = await PageServer.start();
  });
  afterEach(async () => {
    await Promise.all(opened.splice(0).map(({ page }) => page.close()));
    await server.stop();
  });
}

export async function open(options?: WatchOptions): Promise<WatchedPage> {
  const watched = await WatchedPage.open(browser, server.origin, options);
  opened.push(watched);
  return watched;
}

export async function textOf(page: Page, selector: string): Promise<string> {
  return (await page.locator(selector).textContent()) ?? '';
}
