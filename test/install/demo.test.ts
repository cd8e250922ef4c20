import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { launchBrowser, WatchedPage } from '../../packages/dashboard/test/support/watched-page.ts';
import { REPOSITORY } from './installed-cluster.ts';

const NOBODY = 'setpriv --reuid 65534 --regid 65534 --clear-groups';
const wait = { timeout: 45_000, interval: 200 };

/** `npm start` in a checkout that everybody can reach. */
class Demo {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown[]>;
  output = '';

  /** @param prefix a command that runs npm */
  constructor(prefix: string, args = '') {
    const script = `mount --bind "$0" /mnt && cd /mnt && HOME=/nonexistent exec ${prefix} npm start --silent -- ${args}`;
    this.child = spawn('unshare', ['--mount', 'sh', '-c', script, REPOSITORY], { detached: true });
    this.ended = once(this.child, 'close');
    for (const stream of [this.child.stdout!, this.child.stderr!])
      stream.on('data', (text) => (this.output += text));
    onTestFinished(() => this.interrupt());
  }

  /** Ctrl-C. */
  async interrupt(): Promise<void> {
    if (this.child.exitCode === null && this.child.signalCode === null)
      process.kill(-this.child.pid!, 'SIGINT');
    await this.ended;
  }

  async type(line: string, answer: RegExp): Promise<void> {
    this.output = '';
    this.child.stdin!.write(`${line}\n`);
    await expect.poll(() => this.output, wait).toMatch(answer);
  }
}

it('runs without root', async () => {
  const demo = new Demo(NOBODY);
  expect(await demo.ended, demo.output).toEqual([0, null]);
  expect(demo.output).toContain('0 of 200 sessions go on\n');
  expect(demo.output).toContain('Every session went on.');
});

it('names the missing packages', async () => {
  const hide = 'sh -c \'mount --bind /dev/null /usr/sbin/keepalived && exec "$@"\' sh';
  const demo = new Demo(`${hide} ${NOBODY}`);
  expect(await demo.ended).toEqual([1, null]);
  expect(demo.output).toContain('sudo apt-get install keepalived\n');
});

it('says so where user namespaces are not allowed', async () => {
  // The limit holds in this user namespace alone.
  const limit = 'unshare -Ur sh -c \'echo 0 >/proc/sys/user/max_user_namespaces && exec "$@"\' sh';
  const demo = new Demo(`${NOBODY} ${limit}`);
  expect(await demo.ended).toEqual([1, null]);
  expect(demo.output).toContain('needs unprivileged user namespaces');
});

it.each([
  ['root', ''],
  ['nobody', NOBODY],
])('--keep lets %s watch the dashboard, cut the power and restore it', async (_user, prefix) => {
  const demo = new Demo(prefix, '--keep');
  await expect.poll(() => demo.output, wait).toContain('Type "off fw1"');
  const origin = /Dashboard of fw2: (\S+)\//.exec(demo.output)![1]!;
  const socket = /--socket (\S+)/.exec(demo.output)![1]!;
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const { page } = await WatchedPage.open(browser, origin);
  await page.locator('#verdict[data-tone=good]', { hasText: 'fw1 carries' }).waitFor();
  await demo.type('off fw9', /^Type "off fw1"/m);
  await demo.type('off fw1', /200 of 200 sessions go on.*the ssh login goes on/s);
  await page.locator('#verdict', { hasText: /fw[23] carries/ }).waitFor();
  await demo.type('off fw1', /fw1 is already off/);
  await demo.type('on fw1', /fw1 is ready/);
  await demo.interrupt();
  await expect.poll(() => existsSync(socket), wait).toBe(false);
});
