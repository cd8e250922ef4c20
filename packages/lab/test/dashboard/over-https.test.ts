import { once } from 'node:events';
import { expect, it } from 'vitest';
import { WatchedPage } from '../../../dashboard/test/support/watched-page.ts';
import { type Cluster, firewallAddresses, plan } from '../../src/index.ts';
import { initAndJoin, SESSIONS } from '../remedies/init-and-join.ts';
import { Operator } from '../remedies/operator.ts';
import { withMachines } from '../support/with-cluster.ts';
import { DESK } from './with-page.ts';
import { launchOnWorkstation } from './workstation.ts';

/** The page's limit is 3 s. The rest is for a busy machine. */
const inTime = { timeout: 6_000 };

interface Scene {
  readonly cluster: Cluster;
  readonly fw1: Operator;
  readonly fw2: Operator;
  /** The dashboard of fw2, the standby. */
  readonly watched: WatchedPage;
}

/** @returns what `api-token create` prints */
async function createToken(on: Operator, name: string) {
  const printed = await on.raftwall('api-token', 'create', name);
  return { token: /\b[0-9a-f]{64}\b/.exec(printed)[0], urls: printed.match(/https:\/\/\S+/g) };
}

/** Sets a pair up and signs in, as the manual describes it. */
function withSignedInPage(scenario: (scene: Scene) => Promise<void>): Promise<void> {
  return withMachines({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = [1, 2].map((index) => new Operator(cluster, index));
    await initAndJoin(cluster, [fw1, fw2]);
    const { token, urls } = await createToken(fw1, 'dashboard');
    const { origin } = new URL(urls.find((it) => it.includes(fw2.address)));
    const browser = await launchOnWorkstation(cluster, 3);
    try {
      const watched = await WatchedPage.open(browser, origin, { token, viewport: DESK });
      await watched.page.locator('#verdict[data-tone=good]').waitFor();
      await scenario({ cluster, fw1, fw2, watched });
    } finally {
      await browser.close();
    }
  });
}

it('a token that is revoked on another member leaves no data, and another one signs in', () =>
  withSignedInPage(async ({ cluster, fw1, watched }) => {
    const { page } = watched;
    const spare = await createToken(fw1, 'spare');
    await fw1.raftwall('api-token', 'revoke', 'dashboard');
    await page.getByText('The token is not valid.').waitFor(inTime);
    await page.keyboard.press('Escape');
    await cluster.firewall('fw1').powerLoss();
    expect((await page.content()).match(/fw\d|edge|192\.168\./)?.[0]).toBeUndefined();
    expect(await watched.greenTexts()).toEqual([]);
    await watched.enterToken(spare.token);
    await page.locator('[data-firewall=fw2][data-state="carries the traffic"]').waitFor();
  }));

it('the page shows different rules, a masqueraded connection, and the power loss of its own firewall', () =>
  withSignedInPage(async (scene) => {
    await expectDifferentRulesShown(scene);
    await expectBothConnectionsFound(scene);
    const { cluster, watched } = scene;
    const { page } = watched;
    await page.locator('#flow-rows [data-key]').first().click();
    await page.locator('#explanation .good').waitFor();
    await cluster.firewall('fw2').powerLoss();
    await expect.poll(() => page.locator('#link').textContent(), inTime).toContain('no answer');
    expect(await watched.greenTexts()).toEqual([]);
    expect(await page.locator('#explain').textContent()).toContain('Stale');
  }));

async function expectDifferentRulesShown({ fw2, watched: { page } }: Scene): Promise<void> {
  const rule = ['FORWARD', '-p', 'tcp', '--dport', '8443', '-j', 'DROP'];
  await fw2.namespace.exec('iptables', ['-I', ...rule]);
  await page.locator('#verdict [data-problem=rules-differ]').waitFor();
  const card = page.locator('[data-firewall=fw2]');
  expect(await card.getAttribute('data-tone')).toBe('bad');
  expect(await card.textContent()).toMatch(/rules of .* differ.*8443/);
  await fw2.namespace.exec('iptables', ['-D', ...rule]);
  await page.locator('[data-firewall=fw2][data-tone=good]').waitFor();
}

async function expectBothConnectionsFound({ cluster, fw1, fw2, watched }: Scene): Promise<void> {
  const { page } = watched;
  const masquerade = ['-t', 'nat', '-I', 'POSTROUTING', '-s', plan.hostA, '-j', 'MASQUERADE'];
  await Promise.all([fw1, fw2].map((it) => it.namespace.exec('iptables', masquerade)));
  const connect = `exec 3<>/dev/tcp/${plan.hostB}/${plan.echoPort}; echo; exec sleep 120`;
  await once(cluster.topology.hostA.spawn('bash', ['-c', connect]).stdout, 'data');
  await page.locator('#filter').fill(`${plan.hostA} tcp/${plan.echoPort} Established`);
  const natOf = (body: string) => page.locator(`${body} [data-label=NAT]`).allTextContents();
  await expect
    .poll(() => natOf('#unreplicated-rows'))
    .toEqual([expect.stringContaining(`from ${firewallAddresses(1).right}:`)]);
  expect(await natOf('#flow-rows')).toEqual(
    Array(SESSIONS).fill(expect.stringContaining(`from ${plan.virtualRight}:`)),
  );
}
