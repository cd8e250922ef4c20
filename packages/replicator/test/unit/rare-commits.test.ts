import { expect, it } from 'vitest';
import { rareWindowMs } from '../../src/base/options.ts';
import { onQuietSite } from '../support/simulated-site.ts';

/** 200 ms as a young connection, and up to 100 ms until a sweep. */
const delayMsMax = rareWindowMs + 300;

it.each([1, 2, 3])(
  'a new flow waits for one rare commit, however its events are gathered: %i',
  (seed) =>
    onQuietSite(seed, {}, async ({ world, clients, firewalls }) => {
      const { table } = firewalls[0]!.daemon!;
      const stepMs = 50;
      for (let opened = 0; opened < 200; opened += 1) {
        expect(table.size).toBeGreaterThanOrEqual(opened - delayMsMax / stepMs);
        clients.openOne();
        await world.sleep(stepMs);
      }
    }),
);
