import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { Sessions } from '../support/sessions.ts';
import { withCluster } from '../support/with-cluster.ts';

const seconds = 60 * bySize({ long: 2, nightly: 20 });

it(
  `with fast adverts, the VIPs stay for ${seconds} s while all cores are full`,
  { timeout: 1_000 * (seconds + 180) },
  () =>
    withCluster({ fastFailover: true, tls: true }, async (cluster) => {
      const { hostA } = cluster.topology;
      const moves = [];
      const sessions = await Sessions.open(cluster);
      const arrivals = await cluster.keepOpening({ perSecond: 1 });
      for (const it of cluster.firewalls) it.on('virtualAddress', () => moves.push(it.id));
      for (let loop = 0; loop < availableParallelism(); loop += 1)
        hostA.spawn('timeout', [`${seconds}`, 'sh', '-c', 'while :; do :; done'], {
          stdio: 'ignore',
        });
      for (let second = 0; second < seconds; second += 1) {
        await sleep(1_000);
        expect(moves).toEqual([]);
        const { health } = await cluster.holder.raftwall.status();
        expect(health.problems.filter(({ code }) => code === 'path-failed')).toEqual([]);
      }
      await sessions.mark();
      await sessions.expectAllSurvive();
      expect(await arrivals.settle()).toMatchObject({ dead: [], neverOpened: 0 });
    }),
);
