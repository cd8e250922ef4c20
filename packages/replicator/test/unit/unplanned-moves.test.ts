import { expect, it } from 'vitest';
import { transfer } from '../../sim/operations.ts';
import { oneSidedFaults } from '../../sim/paths/path-faults.ts';
import { onPathSite } from '../support/simulated-site.ts';

/** @returns the results that the members record for the moves */
async function resultsAfter(event, hasTraffic: boolean) {
  const results = [];
  await onPathSite({ isWatched: true, isGuarded: true }, async (paths) => {
    const { site, world } = paths;
    for (const segment of Object.values(site.networks)) segment.hasTraffic = hasTraffic;
    for (const { daemon } of site.machines)
      daemon.member.events.onAction((it) => it.kind === 'move' && results.push(it));
    const [origin, target] = [paths.active.id, paths.standbys[0].id];
    await event(paths);
    await world.sleep(20_000);
    expect(results).toMatchObject([{ origin, target }]);
  });
  return results[0];
}

it.each([
  ['a power loss', ({ active }) => active.losePower()],
  ['a failed path', ({ active }) => oneSidedFaults['blocked ports'](active.paths, true)],
])('the new MASTER records that the traffic flows after %s', async (_, event) => {
  expect(await resultsAfter(event, true)).toMatchObject({
    move: 'failover',
    result: 'passed',
    message: 'Hosts on lan and wan answered TCP traffic.',
  });
});

it('answers on one interface prove nothing, also when the dead firewall has expired', async () => {
  const result = await resultsAfter(({ active, site }) => {
    site.networks.wan.hasTraffic = false;
    active.losePower();
  }, true);
  expect(result).toMatchObject({ result: 'untested', message: expect.stringContaining('wan') });
});

it('a failover without traffic proves nothing', async () => {
  const result = await resultsAfter(({ active }) => active.losePower(), false);
  expect(result).toMatchObject({ move: 'failover', result: 'untested' });
  expect(result.message).toContain('no TCP traffic to judge');
});

it.each([
  ['transfer', ({ standbys, site }) => transfer(standbys[0], site)],
  ['drain', ({ active }) => active.daemon.admin.drain(false, true)],
])('a %s has only the result of its origin, also if it is forced', async (move, event) => {
  expect(await resultsAfter(event, true)).toMatchObject({ move });
});

it.each([
  [true, null],
  [false, 'Sessions stalled.'],
])('a failover clears a failed move only if traffic flows: %s', async (hasTraffic, failure) => {
  let blockers = null;
  await resultsAfter(({ active, standbys }) => {
    blockers = standbys[0].daemon.moveBlockers;
    blockers.noteFailure({ message: 'Sessions stalled.', blame: 'most' });
    active.losePower();
  }, hasTraffic);
  expect(blockers.failure).toBe(failure);
});
