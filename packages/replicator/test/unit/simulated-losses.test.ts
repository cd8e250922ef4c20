import { expect, it } from 'vitest';
import type { Machine } from '../../sim/machine.ts';
import { onQuietSite } from '../support/simulated-site.ts';

/** A connection opens through a MASTER with this problem, which loses power after `ageMs`. @returns the exemptions of its loss */
async function lose(problem: (it: Machine) => void, ageMs: number, faults = 1): Promise<string[]> {
  let names: string[] = [];
  await onQuietSite(1, {}, async (site, { survival }) => {
    const master = site.owners(0)[0]!;
    problem(master);
    site.clients.openOne();
    await site.world.sleep(ageMs);
    survival.protect();
    survival.faults = faults;
    master.losePower();
    await site.world.sleep(3_000);
    survival.check();
    names = [...site.world.coverage].filter((name) => name.startsWith('lost'));
  });
  return names;
}

function freeze({ daemon }: Machine): void {
  daemon!.process.freeze();
}

function mute({ id, network }: Machine): void {
  for (const other of ['fw1', 'fw2', 'fw3']) network.cut(id, other);
}

it('a new connection is counted apart if its event has not reached the daemon', async () => {
  expect(await lose(freeze, 20)).toEqual(['lost: no event']);
  expect(await lose(mute, 20)).toEqual(['lost: kernel gone']);
  expect(await lose(mute, 20, 2)).toEqual(['lost: kernel gone, two faults']);
});

it('an older connection has to survive, with or without its event', () =>
  expect(lose(freeze, 40)).rejects.toThrow('survival: #1'));
