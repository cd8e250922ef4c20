import { expect, it } from 'vitest';
import { resyncDefaults } from '../../src/base/options.ts';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const SYN_SENT = 1;
const unanswered = flowOf({
  sport: 77,
  state: SYN_SENT,
  status: Status.confirmed,
  timeoutSeconds: 100,
});

async function largeSite() {
  const it = await site({ resync: { ...resyncDefaults, fullPauseMsPerEntry: 500_000 } });
  await it.clock.advance(35_000);
  return it;
}

/** The standby drops packets for other hosts, so it asks for a sample and creates its flows. */
async function isSampled({ clock, fw1, fw2 }) {
  const dumps = fw1.kernel.dumps;
  for (let second = 0; second < 12; second += 1) {
    fw1.kernel.forwarded += 100;
    fw2.kernel.dropped += 1;
    await clock.advance(1_000);
  }
  expect(fw1.kernel.dumps).toBe(dumps);
  return fw2.kernel.has(unanswered);
}

it('has a new flow without a dump of its own', async () => {
  const it = await largeSite();
  it.fw1.kernel.born(unanswered);
  expect(await isSampled(it)).toBe(true);
});

it('has an older flow after a resync has found it', async () => {
  const it = await largeSite();
  it.fw1.kernel.unobserved(unanswered);
  await it.fw1.replicator.resyncNow();
  expect(await isSampled(it)).toBe(true);
});
