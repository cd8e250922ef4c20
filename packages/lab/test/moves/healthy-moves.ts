import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { addServers } from '../reach/gateway-site.ts';
import { withCluster } from '../support/with-cluster.ts';
import { guardedSite, judgedMoves, rolesOf, vipTimes } from './guarded-site.ts';

const movesPerSite = Number(process.env['RAFTWALL_MOVES'] ?? bySize({ long: 4, nightly: 25 }));
export const timeout = 120_000 + 60_000 * movesPerSite;

/**
 * Transfers and drains take turns, and each ends on the target. None is undone, unless the site has `mayTryAgain`.
 *
 * @param site `before` and `begin` run once, around the opening of the sessions. `atMove` runs when the VIPs move, and `afterMove` when the command has ended.
 */
export function expectGoodMoves(site) {
  const options = guardedSite(site.options);
  const moves = Math.min(movesPerSite, site.movesMax ?? movesPerSite);
  const scenario = async (cluster) => {
    await site.before?.(cluster);
    const sessions = await cluster.openSessions({ sessions: 10, ...site.sessions });
    await site.begin?.(cluster, sessions);
    const times = vipTimes(cluster.firewalls[0]);
    for (let move = 0; move < moves; move += 1) {
      const [master, target] = await rolesOf(cluster, site.waitVerdict);
      const struck = new Promise((resolve) =>
        master.once('virtualAddress', () => resolve(site.atMove?.(cluster))),
      );
      const words = move % 2 === 0 ? ['transfer', target.id] : ['drain'];
      await master.raftwall.command([...words, ...((move < 2 && site.firstFlags) || [])]);
      expect(cluster.holder).toBe(target);
      await master.raftwall.command(['undrain']);
      await struck;
      await site.afterMove?.(cluster, sessions);
    }
    await sleep(1_000);
    const judged = await judgedMoves(cluster.holder);
    console.log(judged.map(({ message }) => message).join('\n'));
    const isBad = ({ details }) => details.returned || details.result === 'failed';
    expect(judged.filter(isBad)).toEqual([]);
    expect(judged).toHaveLength(moves);
    if (!site.mayTryAgain) expect(times).toHaveLength(moves);
  };
  return withCluster(options, scenario, addServers);
}
