import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { vipChanges } from '../setup/machine.ts';
import { withCluster } from '../support/with-cluster.ts';

it('M13 a MASTER stays through a reload in two steps, and yields when its rules stay flushed', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const master = cluster.holder!;
    await cluster.openSessions();
    await sleep(2_000);
    const changes = vipChanges(cluster);
    await master.namespace.exec('nft', ['flush ruleset']);
    await sleep(1_100);
    await master.reloadRuleset();
    await sleep(3_000);
    expect(changes).toEqual([]);

    await master.namespace.exec('nft', ['flush ruleset']);
    const startMs = performance.now();
    await cluster.waitTakeover(master);
    expect(performance.now() - startMs).toBeLessThan(5_000);
  }));
