import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { activeNodeLeads } from '../support/leadership.ts';
import { withMachines } from '../support/with-cluster.ts';
import {
  KEEPALIVED,
  keepalivedOfPair,
  runningPair,
  SCRIPT,
  SESSIONS,
  startTrial,
} from './conntrackd-pair.ts';
import type { Machine } from './machine.ts';

const SHARE = `100 % of the sessions would survive a crash with raftwall: ${SESSIONS} of ${SESSIONS}`;

async function answersOf(machine: Machine) {
  return {
    report: await machine.raftwall('trial', 'report'),
    verify: await machine
      .raftwall('verify')
      .catch((error) => `failed: ${error.message.slice(0, 300)}`),
    explain: await machine.raftwall('explain', '--dport', `${plan.echoPort}`, '--limit', '1'),
  };
}

it('V7 in a trial, the report, verify and explain give one answer, and no early rate', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    // With its external cache, conntrackd leaves the kernel of the BACKUP empty.
    const { master, backup } = await runningPair(cluster, true, (it, isMaster) =>
      it.write(KEEPALIVED, keepalivedOfPair(it.path(SCRIPT), `priority ${isMaster ? 150 : 100}`)),
    );
    await startTrial(master, backup);
    await activeNodeLeads(() => master.status());
    for (const machine of [master, backup]) {
      const { report, verify, explain } = await answersOf(machine);
      expect.soft(report).toMatch(new RegExp(`^${SHARE}`));
      expect.soft(report).not.toMatch(/GB a day|% of a core/);
      expect
        .soft(verify.split('\n'))
        .toEqual([
          expect.stringMatching(/^NODE/),
          expect.stringMatching(/^fw1 +ok +ok$/),
          expect.stringMatching(/^fw2 +not written in a trial +ok$/),
          report.split('\n')[0],
          'equal',
          '',
        ]);
      expect.soft(explain).toMatch(/survives: +yes, after `raftwall trial accept`/);
    }

    await backup.namespace.exec('iptables', ['-I', 'FORWARD', '-p', 'tcp', '-j', 'DROP']);
    const { report, verify, explain } = await answersOf(master);
    expect.soft(report).toContain(`At most ${SHARE}`);
    expect.soft(verify).toContain(`At most ${SHARE}`);
    expect.soft(explain).toMatch(/survives: +uncertain/);
  }));
