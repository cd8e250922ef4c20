import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { reniceThreads, unitEnvironment } from '../../src/index.ts';
import { vipChanges } from '../setup/machine.ts';
import { seedCluster } from '../support/flows.ts';
import { withCluster } from '../support/with-cluster.ts';

const runs = Array.from({ length: bySize({ long: 5, nightly: 20 }) }, (_, at) => at + 1);

it.each(runs)('run %i: strict keeps its VIPs when fresh daemons get 20,000 flows at once', () =>
  withCluster({ mode: 'strict', tls: true, environment: unitEnvironment }, async (cluster) => {
    cluster.firewalls.forEach(reniceThreads);
    const moves = vipChanges(cluster);
    await seedCluster(cluster, 20_000);
    expect(moves).toEqual([]);
  }),
);
