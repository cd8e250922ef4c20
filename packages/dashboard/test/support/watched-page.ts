import axe from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';

/** As `scripts/setup.sh` installs it; nothing is downloaded. */
const CHROMIUM = '/usr/bin/chromium';

const DISABLED_FEATURES = [
  // Each new window would load the popups of its address bar, for more than a second of CPU time.
  'WebUIOmniboxPopup',
  'WebUIOmniboxAimPopup',
  // This list replaces Playwright's own. The rest is from there: they use the network, or disturb automation.
  'AimEnabled',
  'AvoidCorsURLLoaderRestartOnRedirect',
  'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose',
  'HttpsFirstBalancedModeAutoEnable',
  'HttpsUpgrades',
  'LensOverlay',
  'MediaRouter',
  'NetworkTimeServiceQuerying',
  'OptimizationHints',
  'PaintHolding',
  'PreconnectToSearch',
  'ThirdPartyStoragePartitioning',
];

export function launchBrowser(executablePath = CHROMIUM): Promise<Browser> {
  // Root may not use the sandbox, and containers have little shared memory.
  const args = [
    '--no-sandbox',
    '--disable-dev-shm-usage',
    // It reaches only loopback and the lab's member link, and looks up no name.
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE 10.77.0.*',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-quic',
    `--disable-features=${DISABLED_FEATURES.join()}`,
  ];
  return chromium.launch({ executablePath, args });
}

export interface WatchOptions {
  readonly view?: 'flows' | 'raft';
  readonly colorScheme?: 'light' | 'dark';
  readonly viewport?: { readonly width: number; readonly height: number };
  /** Allows `skipToNextPoll`. */
  readonly skipsTime?: boolean;
  /** Entered when the page asks for it. */
  readonly token?: string;
}

/** Moves the page's clock on by the two seconds within which it polls the status, the metrics and the flows. */
export function skipToNextPoll(page: Page): Promise<void> {
  return page.clock.fastForward(2_000);
}

/** The dashboard in a tab of its own, and everything that goes wrong there. */
export class WatchedPage {
  readonly page: Page;
  /** Errors and warnings of the console, uncaught exceptions, breaches of the content security policy, requests to elsewhere. */
  readonly faults: string[] = [];
  /** Paths with queries of all requests. */
  readonly requests: string[] = [];

  private constructor(page: Page, origin: string) {
    this.page = page;
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) this.faults.push(message.text());
    });
    page.on('pageerror', (error) => this.faults.push(String(error)));
    page.on('request', (request) => {
      const url = new URL(request.url());
      if (url.origin !== origin) this.faults.push(`asks ${url.origin}`);
      this.requests.push(url.pathname + url.search);
    });
  }

  /** Opens it and waits until it shows a status. */
  static async open(
    browser: Browser,
    origin: string,
    {
      view,
      colorScheme = 'light',
      viewport = { width: 1280, height: 900 },
      skipsTime = false,
      token,
    }: WatchOptions = {},
  ): Promise<WatchedPage> {
    // As an operator does who accepts the warning about the cluster's own CA.
    const page = await browser.newPage({ colorScheme, viewport, ignoreHTTPSErrors: true });
    const watched = new WatchedPage(page, origin);
    if (skipsTime) await page.clock.install();
    await page.addInitScript(() => {
      document.addEventListener('securitypolicyviolation', (event) => {
        console.error(`content security policy: ${event.violatedDirective} ${event.blockedURI}`);
      });
    });
    await page.goto(view ? `${origin}/#${view}` : origin);
    if (token !== undefined) await watched.enterToken(token);
    await page.locator('[data-firewall]').first().waitFor({ state: 'attached' });
    return watched;
  }

  async enterToken(token: string): Promise<void> {
    await this.page.locator('#token').fill(token);
    await this.page.keyboard.press('Enter');
  }

  /** The texts that an operator sees in the color of a healthy state. */
  greenTexts(): Promise<string[]> {
    return this.page.evaluate(() => {
      // A modal dialog is painted apart from its parent.
      const isGray = (it: Element | null): boolean =>
        it !== null &&
        (getComputedStyle(it).filter.includes('grayscale') ||
          (!it.matches(':modal') && isGray(it.parentElement)));
      return [...document.querySelectorAll('.good, [data-tone=good]')]
        .filter((it) => it.checkVisibility() && !isGray(it))
        .map((it) => it.textContent ?? '');
    });
  }

  /** The visible elements that leave the window sideways, or are narrower than their content. */
  cutOff(): Promise<string[]> {
    return this.page.evaluate(() => {
      const isForReaders = (it: Element | null): boolean =>
        it !== null && (getComputedStyle(it).clipPath !== 'none' || isForReaders(it.parentElement));
      const isCut = (it: Element): boolean => {
        const { left, right } = it.getBoundingClientRect();
        return left < 0 || right > innerWidth || it.scrollWidth > it.clientWidth + 1;
      };
      return [...document.querySelectorAll('body, body :not(.plot *)')]
        .filter((it) => it.checkVisibility() && isCut(it) && !isForReaders(it))
        .map((it) => it.outerHTML.slice(0, 80));
    });
  }

  /** What axe-core finds wrong, as `rule: elements`. */
  async accessibilityFaults(): Promise<string[]> {
    if (!(await this.page.evaluate(() => 'axe' in window))) await this.page.evaluate(axe.source);
    return this.page.evaluate(async () => {
      // All rules run, but the elements that pass are not described.
      const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({
        resultTypes: ['violations'],
      });
      return violations.map(
        ({ id, nodes }) => `${id}: ${nodes.map(({ target }) => target.join(' ')).join(', ')}`,
      );
    });
  }
}
