import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { type Cluster, plan, type Traffic } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import {
  CONNTRACKD,
  expectUndisturbed,
  KEEPALIVED,
  keepalivedOfPair,
  type Pair,
  runningPair,
  SCRIPT,
  startTrial,
  trial,
} from './conntrackd-pair.ts';
import type { Machine } from './machine.ts';

const OWN = 'etc/keepalived/notify.sh';
const ROUTE = `ip route replace ${plan.hostB}/32 dev eth0`;

/** The script of the conntrackd package, with this machine's paths. */
const stockScript = (machine: Machine): string =>
  readFileSync('/usr/share/doc/conntrackd/examples/sync/primary-backup.sh', 'utf8')
    .replace(/(?<=CONNTRACKD_CONFIG=).*/, machine.path(CONNTRACKD))
    .replace(/(?<=CONNTRACKD_LOCK=).*/, machine.path('conntrackd.lock'));

/** The BACKUP cannot reach the server until its notify script sets the route. */
async function pairInTrial(
  cluster: Cluster,
  name: string,
  textOf: (machine: Machine) => string,
): Promise<Pair> {
  const pair = await runningPair(cluster, true, (machine, isMaster) => {
    machine.write(SCRIPT, stockScript(machine), 0o755);
    machine.write(name, textOf(machine), 0o755);
    machine.write(
      KEEPALIVED,
      keepalivedOfPair(machine.path(name), `priority ${isMaster ? 150 : 100}`),
    );
  });
  await pair.backup.namespace.exec('ip', ['route', 'add', 'blackhole', plan.hostB]);
  await startTrial(pair.master, pair.backup);
  return pair;
}

async function expectToSurviveCrash(cluster: Cluster, traffic: Traffic): Promise<void> {
  await cluster.firewall('fw1').powerLoss();
  await traffic.assertSurvival();
}

it('a route in primary-backup.sh is still set after accept', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = await pairInTrial(cluster, SCRIPT, (it) =>
      stockScript(it).replace('  primary)\n', `$&${ROUTE}\n`),
    );
    for (const machine of [pair.backup, pair.master]) {
      const lines = machine.read(SCRIPT).split('\n');
      const own = `own action: ${machine.path(SCRIPT)}:${lines.indexOf(ROUTE) + 1}: ip`;
      const refusal = await trial(machine, 'accept').catch(String);
      expect(refusal).toContain(own);
      expect(await machine.isActive('conntrackd')).toBe(true);
      expect(await machine.raftwall('trial', 'report')).toContain(own);
      for (const [, line] of refusal.matchAll(/uses conntrackd: \S+:(\d+):/g))
        lines[Number(line) - 1] = '';
      machine.write(SCRIPT, lines.join('\n'));
      await trial(machine, 'accept');
    }
    await expectUndisturbed(pair);
    await expectToSurviveCrash(cluster, pair.traffic);
  }));

it('the lines that abort prints make conntrackd protect new sessions again', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const own = `#!/bin/sh\n[ "$1" != primary ] || ${ROUTE}\n`;
    const pair = await pairInTrial(cluster, OWN, (it) => `${own}${it.path(SCRIPT)} "$1"\n`);
    for (const machine of [pair.backup, pair.master]) {
      machine.write(OWN, own);
      await trial(machine, 'accept');
    }
    for (const machine of [pair.master, pair.backup]) {
      const printed = await trial(machine, 'abort');
      expect(printed).toContain(`back into ${machine.path(OWN)}`);
      machine.write(OWN, `${own}${/line 3: (.*)/.exec(printed)?.[1]}\n`);
    }
    const later = await cluster.openSessions({ sessions: 10, echoPort: 7_100 });
    await expectUndisturbed(pair);
    await expectToSurviveCrash(cluster, later);
  }));
