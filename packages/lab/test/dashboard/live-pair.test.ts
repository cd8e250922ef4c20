import { expect, it } from 'vitest';
import type { WatchedPage } from '../../../dashboard/test/support/watched-page.ts';
import { type Firewall, plan } from '../../src/index.ts';
import { gatewaySite } from '../reach/gateway-site.ts';
import { withCluster } from '../support/with-cluster.ts';
import { checkPicture, DESK, PHONE, withPage } from './with-page.ts';

type Page = WatchedPage['page'];

const SESSIONS = 60;
/** No client uses these ports, so only a search that includes NAT finds them. */
const natRule = `-t nat -I POSTROUTING -p tcp -s ${plan.hostA} -j SNAT --to-source ${plan.virtualRight}:61000-65000`;

function shows(page: Page, selector: string, text: string | RegExp): Promise<void> {
  const shown = async () => (await page.locator(selector).allTextContents()).join('\n');
  return expect.poll(shown, { timeout: 45_000, interval: 200, message: selector }).toMatch(text);
}

/** Finds a connection of `conntrack -L` in each way, and opens it. @returns its explanation */
async function searchAndExplain(page: Page, master: Firewall): Promise<string> {
  const listing = await master.namespace.exec('conntrack', [
    '-L',
    '-p',
    'tcp',
    '--src-nat',
    '--state',
    'ESTABLISHED',
  ]);
  const [, clientPort, natPort] = /sport=(\d+) .* dport=(\d+)/.exec(listing)!;
  expect(natPort).not.toBe(clientPort);
  const clients = () => page.locator('#flow-rows [data-label=From]').allTextContents();
  for (const search of [
    natPort,
    `nat-port=${natPort}`,
    `${plan.virtualRight}:${natPort}`,
    `${plan.hostB} ${clientPort}`,
  ]) {
    await page.locator('#filter').fill(`${plan.hostA}:${natPort}`);
    await shows(page, '#flow-rows', 'No replicated flow matches');
    await page.locator('#filter').fill(search);
    await expect.poll(clients, { message: search }).toEqual([`${plan.hostA}:${clientPort}`]);
  }
  await page.locator('#flow-rows button').click();
  const explanation = await page.locator('#explanation article').textContent();
  await page.keyboard.press('Escape');
  await page.locator('#filter').fill('');
  await page.locator('#overview-link').click();
  return explanation;
}

it('a pair goes through a dead port and a power loss', () =>
  withCluster({ ...gatewaySite({ rule: natRule }), tls: true }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    await cluster.openSessions({ sessions: SESSIONS });
    await withPage(fw2, async (watched) => {
      const { page } = watched;
      const wanOf = (id: string): string => `[data-firewall=${id}] [data-interface=eth0]`;
      await shows(page, wanOf('fw1'), `VIP ${plan.virtualRight}●working`);
      await shows(page, wanOf('fw2'), /192\.168\.1\.0\/24[^V]*working/);
      await shows(page, '#survival', '100 % would survive');
      expect(await searchAndExplain(page, fw1)).toContain('yesIn kernelfw1 and fw2');

      await cluster.topology.setBlocked(2, true, ['right']);
      await shows(page, wanOf('fw2'), /failing.*does not reach its network/);
      await shows(page, '#survival', 'at risk');
      await shows(page, '#timeline li', 'eth0 of fw2');
      await cluster.topology.setBlocked(2, false, ['right']);
      await shows(page, '#timeline li', /eth0 of fw2.*Resolved/);
      await shows(page, '#survival[data-tone=good]', `${SESSIONS} of ${SESSIONS} sessions`);
      await shows(page, '#verdict[data-tone=good]', 'fw2 can take over');
      await checkPicture(watched, 'dashboard', DESK);

      await fw1.powerLoss();
      await shows(page, '[data-firewall=fw2]', 'carries the traffic');
      await shows(page, wanOf('fw2'), `VIP ${plan.virtualRight}○untested`);
      await shows(page, '#timeline [data-kind=failover]', /fw2.*fw1/);
      await shows(page, '#timeline-warnings', 'fw1');
      await shows(page, '#verdict', 'fw1 is unreachable');
      await checkPicture(watched, 'dashboard-failover-narrow', PHONE);
      await checkPicture(watched, 'dashboard-failover', DESK);
      expect(await searchAndExplain(page, fw2)).toContain('no. No other firewall is reachable');
    });
  }));
