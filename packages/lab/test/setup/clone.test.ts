import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { cloneOf } from '../remedies/clone.ts';
import { initAndJoin } from '../remedies/init-and-join.ts';
import { CONFIG, Operator } from '../remedies/operator.ts';
import { withMachines } from '../support/with-cluster.ts';
import { vipChanges } from './machine.ts';

const LOG = 'run/raftwalld.log';

it('M8 a clone of the standby leaves the pair alone, reports what it is, and can join with a new id', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = [new Operator(cluster, 1), new Operator(cluster, 2)];
    const [fw1, fw2] = pair;
    const traffic = await initAndJoin(cluster, pair);
    const health = () => Promise.all(pair.map(async (it) => (await it.client.status()).health));
    const green = pair.map(() => ({ sessionsSafe: true, problems: [] }));
    const clone = await cloneOf(cluster, fw2, 3);
    await expect.poll(health).toMatchObject(green);
    const changes = vipChanges(cluster);

    // First with the original's address in its configuration, and then with its own.
    for (const address of [fw2.address, clone.address]) {
      clone.write(CONFIG, clone.read(CONFIG).replaceAll(fw2.address, address));
      await clone.type('systemctl start raftwalld', 'systemctl start keepalived');
      for (let checks = 0; checks < 15; checks += 1) {
        expect(await health()).toMatchObject(green);
        await sleep(200);
      }
      expect((await clone.reported('node-cloned')).message).toMatch(/^This node is a clone/);
      await expect.poll(() => clone.read(LOG)).toContain('"problem":"node-cloned"');
      expect(clone.read(LOG)).not.toMatch(/--force|"problem":"proof-failed"/);
      await clone.type('systemctl stop keepalived', 'systemctl stop raftwalld');
    }
    expect(fw1.read(LOG)).toContain(`the node at ${clone.address} is a clone`);
    expect(changes).toEqual([]);

    await clone.type('raftwall reset --yes');
    await clone.raftwall('join', await fw1.token(), ...clone.own);
    await fw1.waitForVoters(['fw1', 'fw2', 'fw3']);
    await traffic.assertSurvival();
  }));
