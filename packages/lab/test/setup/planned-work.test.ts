import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { plan } from '../../src/index.ts';
import { readUnixHttp } from '../../src/raftwall-daemon.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { errorsIn, statusesDuring } from '../support/health-poll.ts';
import { activeNodeLeads } from '../support/leadership.ts';
import { withMachines } from '../support/with-cluster.ts';
import {
  KEEPALIVED,
  keepalivedOfPair,
  runningPair,
  SCRIPT,
  startTrial,
  trial,
} from './conntrackd-pair.ts';
import { Machine } from './machine.ts';

const CONFIG = 'etc/raftwall/raftwall.yaml';
const rules = { extra: [DROP_INVALID_INPUT] };
const socketOf = (machine) => machine.path('run/raftwall/raftwall.sock');
const healthOf = async (machine) =>
  JSON.parse((await readUnixHttp(socketOf(machine), '/v1/status')).body).health;

/** @returns the kinds of planned changes that were shown */
async function expectNoError(name, machines, work, end = { problems: [], sessionsSafe: true }) {
  const statuses = await statusesDuring(machines.map(socketOf), async () => {
    await work();
    for (const it of machines)
      await expect.poll(() => healthOf(it), { interval: 200, message: name }).toMatchObject(end);
    await sleep(2_000);
  });
  expect(statuses.length).toBeGreaterThan(10);
  expect.soft(errorsIn(statuses), name).toEqual([]);
  return statuses.flatMap(({ health }) => health.planned?.map(({ kind }) => kind) ?? []);
}

it.each([2, 3])('V5 planned work on %i firewalls raises no error', (firewalls) =>
  withMachines({ firewalls, rules }, async (cluster) => {
    const all = cluster.firewalls.map((_, at) => new Machine(cluster, at + 1));
    const [fw1, fw2] = all;
    await fw1.raftwall(
      'init',
      '--name',
      'edge',
      ...fw1.own,
      '--vip',
      plan.virtualLeft,
      '--vip',
      plan.virtualRight,
    );
    const traffic = await cluster.openSessions({ sessions: 20 });
    const arrivals = await cluster.keepOpening({ perSecond: 5 });
    for (const [at, it] of all.slice(1).entries())
      await expectNoError('join', all.slice(0, at + 2), async () =>
        it.raftwall('join', await fw1.token(), ...it.own),
      );
    for (const target of ['fw2', 'fw1', 'fw2', 'fw1'])
      await expectNoError('transfer', all, () => fw1.raftwall('transfer', target));
    await expectNoError('drill', all, () => fw1.raftwall('drill'));
    for (const it of [fw2, fw1]) {
      await expectNoError('drain', all, async () => {
        await it.raftwall('drain');
        await sleep(3_000);
        expect
          .soft((await fw1.raftwall('status')).match(/^planned.*/gm))
          .toEqual([expect.stringContaining(`${it.id} is drained`)]);
        await activeNodeLeads(() => fw1.status());
        expect((await healthOf(fw1)).sessionsSafe).toBe(firewalls > 2);
        await it.raftwall('undrain');
      });
    }
    await expectNoError('reload', all, async () => {
      for (const it of all) {
        const config = parseDocument(it.read(CONFIG));
        config.setIn(['capture', 'filter', 'ignoreProtocols'], ['sctp']);
        it.write(CONFIG, String(config));
        for (const unit of ['raftwalld', 'keepalived']) await it.systemctl('reload', unit);
        await sleep(1_500);
      }
    });
    for (const it of all) {
      const shown = await expectNoError('restart', all, () => it.systemctl('restart', 'raftwalld'));
      expect.soft(shown).toContain('stop');
    }
    await traffic.assertSurvival();
    expect((await arrivals.settle()).dead).toEqual([]);
  }),
);

it('V5 trial accept raises no error', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const { master, backup, traffic } = await runningPair(cluster, true, (machine, isMaster) => {
      const lines = `state BACKUP\n    priority ${isMaster ? 150 : 100}`;
      machine.write(KEEPALIVED, keepalivedOfPair(machine.path(SCRIPT), lines));
    });
    const all = [master, backup];
    await expectNoError('trial', all, () => startTrial(master, backup), { problems: [] });
    const shown = await expectNoError('accept', all, async () => {
      await trial(backup, 'accept');
      await sleep(12_000);
      await trial(master, 'accept');
    });
    expect(shown).toContain('trial-step');
    await traffic.assertSurvival();
  }));
