import { expect, it } from 'vitest';
import { drain, undrain } from '../../sim/operations.ts';
import { lastHealthOf } from '../../sim/verdict/readings.ts';
import { onQuietSite } from '../support/simulated-site.ts';

it('a failback raises no error on any member while a large table is resynced', () => {
  const plan = { firewalls: 2, hasWitness: true, priorities: { fw1: 101 }, dumpMs: 4_000 };
  return onQuietSite(1, { ...plan, isWatched: true, isGuarded: true }, async (site) => {
    const { world, machines } = site;
    const preferred = site.machine('fw1');
    expect(await drain(preferred)).toBe(true);
    await world.sleep(60_000);
    await undrain(preferred);
    const hasError = () => machines.some((it) => lastHealthOf(it)?.severity === 'error');
    expect(await world.until(hasError, 30_000)).toBe(false);
    expect(site.owners(0).map(({ id }) => id)).toEqual(['fw1']);
  });
});
