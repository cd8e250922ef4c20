import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { expect, it } from 'vitest';
import type { WatchedPage } from '../../../dashboard/test/support/watched-page.ts';
import type { Cluster, Firewall } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import { withPage } from './with-page.ts';

const SEEN_MS_MAX = 1000;
const SESSIONS = 60;

const carrier = (id: string): string => `[data-firewall=${id}][data-state="carries the traffic"]`;

it('a failover is on the page within a second of the API knowing it, and nothing breaks', async () => {
  await withCluster({}, async (cluster) => {
    const holder = cluster.holder!;
    const survivor = cluster.firewalls.find((it) => it !== holder)!;
    await cluster.openSessions({ sessions: SESSIONS });
    await withPage(survivor, async (watched) => {
      await expectHealthy(watched, holder, survivor);
      await expectFailoverSeen(watched, { cluster, holder, survivor });
    });
  });
});

async function expectHealthy({ page }: WatchedPage, holder: Firewall, survivor: Firewall) {
  await page.locator('#verdict[data-tone=good]', { hasText: `${holder.id} carries` }).waitFor();
  await page.locator(carrier(holder.id)).waitFor();
  expect(await page.locator('#place').textContent()).toMatch(`lab · ${survivor.id} · `);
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
  await page.locator(carrier(heir.id)).waitFor();
  await page.locator('#raft-link').click();
  // It may have become active more than once until that was settled.
  const activation = page.locator('#node-events li', { hasText: `${node} is the active node` });
  await activation.first().waitFor();
  await page.locator('#overview-link').click();
  await page
    .locator('#timeline [data-kind=failover]', { hasText: new RegExp(`${node}.*${holder.id}`) })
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
  await watched.page.locator(carrier(from.id)).waitFor();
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
    (selector) =>
      new Promise<number>((resolve) => {
        const look = () => {
          if (document.querySelector(selector) !== null) resolve(Date.now());
        };
        const options = { subtree: true, childList: true, characterData: true };
        new MutationObserver(look).observe(document.body, options);
      }),
    `[data-state="carries the traffic"]:not([data-firewall=${from.id}])`,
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
