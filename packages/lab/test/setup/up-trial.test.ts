import { expect, it } from 'vitest';
import { CONFIG, Operator } from '../remedies/operator.ts';
import { withMachines } from '../support/with-cluster.ts';
import { expectGreen, expectNoChange, sharedFile, upAll, writeFiles } from './as-code.ts';
import {
  expectUndisturbed,
  KEEPALIVED,
  keepalivedOfPair,
  runningPair,
  SCRIPT,
  trial,
} from './conntrackd-pair.ts';

const writeKeepalived = (machine, isMaster) =>
  machine.write(
    KEEPALIVED,
    keepalivedOfPair(machine.path(SCRIPT), `state BACKUP\n    priority ${isMaster ? 150 : 100}`),
  );

it('up --trial leaves conntrackd and keepalived alone, and trial accept leaves raftwall.yaml alone', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = await runningPair(cluster, true, writeKeepalived);
    const firewalls = [new Operator(cluster, 1), new Operator(cluster, 2)];
    const all = [...firewalls, new Operator(cluster, 3, pair.witness.namespace)];
    for (const it of firewalls) writeFiles(it, sharedFile(3));
    writeFiles(all[2], sharedFile(3, { more: 'node: { witness: true }\n' }));
    const originals = firewalls.map((it) => it.read(KEEPALIVED));

    expect(await upAll(all, '--trial')).toMatchObject(
      all.map(() => ({ state: 'member', files: [] })),
    );
    await all[0].waitForVoters(['fw1', 'fw2', 'fw3']);
    await expectNoChange(all);
    for (const it of firewalls) {
      expect(await it.client.status()).toMatchObject({ trial: true });
      expect(await it.isActive('conntrackd')).toBe(true);
    }
    expect(firewalls.map((it) => it.read(KEEPALIVED))).toEqual(originals);
    await expectUndisturbed(pair);

    for (const it of firewalls.toReversed()) await trial(it, 'accept');
    await expectGreen(all);
    await expectNoChange(all, '--trial');
    expect(firewalls.map((it) => it.read(CONFIG))).toEqual([sharedFile(3), sharedFile(3)]);
    await pair.traffic.assertSurvival();
  }));

it('up replaces conntrackd on a running pair, whose MASTER does not form the cluster', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = await runningPair(cluster, true, writeKeepalived);
    const all = [new Operator(cluster, 1), new Operator(cluster, 2)];
    for (const it of all) writeFiles(it, sharedFile(2).replace('id: fw1', 'id: fw9'));
    const arrivals = await cluster.keepOpening({ perSecond: 5 });
    await upAll(all);
    await expectGreen(all);
    for (const it of all) expect(await it.isActive('conntrackd')).toBe(false);
    await expectUndisturbed(pair);
    expect((await arrivals.settle()).dead).toEqual([]);
    await expectNoChange(all);
    await cluster.firewall('fw1').powerLoss();
    await expect.poll(() => cluster.holder?.id).toBe('fw2');
    await pair.traffic.assertSurvival();
  }));
