import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { configuration } from '../../src/conntrackd.ts';
import { type Cluster, plan, type Traffic, waitFor } from '../../src/index.ts';
import { Machine, vipChanges } from './machine.ts';

export const SESSIONS = 200;
export const KEEPALIVED = 'etc/keepalived/keepalived.conf';
export const CONNTRACKD = 'etc/conntrackd/conntrackd.conf';
export const SCRIPT = 'etc/conntrackd/primary-backup.sh';
/** A BACKUP with a higher priority takes over within four adverts. */
export const TAKEOVER_MS = 5_000;

export const instance = (n: number, lines: string): string => `vrrp_instance VI_${n} {
    interface eth${n}   # the VRRP link
    virtual_router_id 6${n}
    advert_int 1
    ${lines}
    authentication {
        auth_type PASS
        auth_pass secret
    }
    virtual_ipaddress {
        ${n === 1 ? plan.virtualLeft : plan.virtualRight}/24
    }
}
`;

const syncGroup = (script: string): string => `! Configuration File for keepalived

global_defs {
    script_user root
    enable_script_security
}
vrrp_sync_group G1 {
    group {
        VI_0
        VI_1
    }
    notify_master "${script} primary"
    notify_backup "${script} backup"
}
`;

export interface Pair {
  readonly master: Machine;
  readonly backup: Machine;
  readonly witness: Machine;
  readonly traffic: Traffic;
  readonly moves: readonly string[];
}

/** keepalived and conntrackd run on both firewalls, and fw1 carries the sessions. */
export async function runningPair(
  cluster: Cluster,
  hasCache: boolean,
  writeKeepalived: (machine: Machine, isMaster: boolean) => void,
): Promise<Pair> {
  const [master, backup] = [new Machine(cluster, 1), new Machine(cluster, 2)];
  const witness = new Machine(cluster, 3, await cluster.topology.addWitness(3));
  for (const [index, machine] of [master, backup].entries()) {
    const command = `conntrackd -C ${machine.path(CONNTRACKD)}`;
    const script = `#!/bin/sh\nif [ "$1" = primary ]; then ${command} -c; ${command} -R; else ${command} -n; fi\n`;
    machine.write(CONNTRACKD, configuration(machine.root, index + 1, 2 - index, hasCache));
    machine.write(SCRIPT, script, 0o755);
    writeKeepalived(machine, index === 0);
    for (const unit of ['conntrackd', 'keepalived']) {
      await machine.systemctl('enable', unit);
      await machine.systemctl('start', unit);
    }
    await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null);
  }
  await waitFor(
    'fw2 is BACKUP',
    () => /BACKUP STATE/.test(backup.read('run/keepalived.log')) || null,
  );
  await sleep(1_000);
  const traffic = await cluster.openSessions({ sessions: SESSIONS });
  return { master, backup, witness, traffic, moves: vipChanges(cluster) };
}

export async function expectUndisturbed({ traffic, moves }: Pair): Promise<void> {
  await sleep(TAKEOVER_MS);
  await traffic.assertSurvival();
  expect(moves).toEqual([]);
}

/** Both VIPs in one sync group. @param lines of each instance */
export const keepalivedOfPair = (script: string, lines: string): string =>
  syncGroup(script) + instance(0, lines) + instance(1, lines);

export async function startTrial(first: Machine, second: Machine): Promise<void> {
  const printed = [
    await first.raftwall('init', '--trial', '--name', 'edge', ...first.own),
    await second.raftwall('join', await first.token(), ...second.own),
  ];
  expect(printed.join('')).not.toMatch(/^error/m);
}

export const trial = (machine: Machine, verb: string): Promise<string> =>
  machine.raftwall('trial', verb, '--root', machine.root, '--yes');
