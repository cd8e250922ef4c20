import { execFileSync } from 'node:child_process';
import { copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parseDocument } from 'yaml';
import { stateNames } from '../../../daemon/src/config/state-names.ts';
import { cloneOf } from './clone.ts';
import { CONFIG, DATA, type Operator } from './operator.ts';
import type { Operators, RemedyCase } from './operators.ts';

const [stop, start] = ['systemctl stop raftwalld', 'systemctl start raftwalld'];
const resetThere = /run `(.+?)` and `(raftwall reset.*?)` there/;
const addOthers = /Run `(.+?)` here\. Then, on one other node at a time, run `(.+?)` and `(.+?)`/;

async function loseData(firewall: Operator): Promise<void> {
  await firewall.type(stop);
  for (const name of stateNames)
    rmSync(firewall.path(`${DATA}/${name}`), { recursive: true, force: true });
}

async function rebuild(
  site: Operators,
  survivor: Operator,
  [here = '', ...there]: readonly string[],
): Promise<void> {
  await survivor.type(here);
  for (const it of site.all.toReversed())
    if (it !== survivor) await site.rejoin(it, there, survivor);
}

/** fw3 has a certificate that ends in `days`, and cannot renew it because openssl fails. */
function failedRenewal(code: string, days: number, observer: 'fw1' | 'fw3'): RemedyCase {
  return {
    name: code,
    cause: async (site) => {
      const { fw3, bin } = site;
      const script = `openssl x509 -in node.pem -x509toreq -key node.key -copy_extensions copy |
        openssl x509 -req -copy_extensions copy -CA ca.pem -CAkey ca.key -days ${days}`;
      const old = execFileSync('sh', ['-c', script], {
        cwd: fw3.path(`${DATA}/pki`),
        stdio: 'pipe',
      });
      writeFileSync(join(bin, 'openssl'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
      fw3.write(`${DATA}/pki/node.pem`, old.toString());
      // The others check a certificate only when they connect.
      if (observer === 'fw1') await fw3.type(stop, start);
      return await site[observer].problem(code);
    },
    remedy: /fix the error "(.+)" in its log, and run `(.+?)`/,
    apply: ({ fw3, bin }, logged, reload) => {
      expect(fw3.read('run/raftwalld.log')).toContain(logged);
      rmSync(join(bin, 'openssl'));
      return fw3.type(reload);
    },
  };
}

function clonedStandby(): RemedyCase {
  let clone: Operator;
  return {
    name: 'node-cloned',
    cause: async ({ cluster, fw3 }) => {
      clone = await cloneOf(cluster, fw3, 4);
      await clone.type(start);
      return await clone.problem('node-cloned');
    },
    remedy: /Run `(.+?)`, `(.+?)` and `(.+?)` on this machine/,
    apply: (_, ...commands) => clone.type(...commands),
  };
}

/** Certificates, lost data and recovery. */
export const memberCases: readonly RemedyCase[] = [
  failedRenewal('certificate-expiring', 5, 'fw3'),
  failedRenewal('certificate-expired', 0, 'fw3'),
  failedRenewal('member-certificate-expired', 0, 'fw1'),
  {
    name: 'member-certificate-untrusted',
    cause: async ({ fw1, fw3 }) => {
      await fw3.type(stop, `raftwall pki create ${fw3.path('other')} other`);
      for (const name of ['ca.pem', 'ca.key'])
        fw3.write(`${DATA}/pki/${name}`, fw3.read(`other/${name}`));
      await fw3.type(start);
      return await fw1.problem('member-certificate-untrusted');
    },
    remedy: /Copy the files of (\S+) and (\S+) from a working member .* run `(.+?)` there/,
    apply: ({ fw1, fw3 }, ca, caKey, reload) => {
      const fileOf = (it: Operator, key: string): string =>
        String(parseDocument(it.read(CONFIG)).getIn(key.split('.')));
      for (const key of [ca, caKey]) copyFileSync(fileOf(fw1, key), fileOf(fw3, key));
      return fw3.type(reload);
    },
  },
  {
    name: 'member-refused',
    cause: async ({ fw1, fw3 }) => {
      await loseData(fw3);
      await fw3.type(start);
      return await fw1.problem('member-refused');
    },
    remedy: resetThere,
    apply: (site, ...commands) => site.rejoin(site.fw3, commands),
  },
  {
    name: 'cluster-name-mismatch',
    cause: async ({ fw1, fw3 }) => {
      await loseData(fw3);
      fw3.set('cluster.name: egde');
      await fw3.type(start);
      return await fw1.problem('cluster-name-mismatch');
    },
    remedy: resetThere,
    apply: (site, ...commands) => {
      site.fw3.set('cluster.name: edge');
      return site.rejoin(site.fw3, commands);
    },
  },
  {
    name: 'member-address-changed',
    cause: async ({ fw1, fw3 }) => {
      const [old, fresh] = [fw3.address, `${fw3.address}3`];
      await fw3.type(
        stop,
        `ip address del ${old}/24 dev eth2`,
        `ip address add ${fresh}/24 dev eth2`,
      );
      fw3.write(CONFIG, fw3.read(CONFIG).replaceAll(old, fresh));
      await fw3.type(start);
      return await fw1.problem('member-address-changed');
    },
    remedy: resetThere,
    apply: (site, ...commands) => site.rejoin(site.fw3, commands),
  },
  clonedStandby(),
  {
    name: 'a damaged log on the MASTER',
    cause: async ({ fw1 }) => {
      process.kill(Number(fw1.read('run/raftwalld.main')), 'SIGKILL');
      await expect.poll(() => fw1.isActive('raftwalld')).toBe(false);
      const log = fw1.path(`${DATA}/log`);
      const file = join(log, readdirSync(log).find((it) => it.endsWith('.segment'))!);
      writeFileSync(file, readFileSync(file).fill(0xa5, 200, 208));
      return await fw1.type('raftwalld').catch(String);
    },
    remedy: /In a pair, or if the other members have a quorum, run `(.+?)`/,
    apply: (site, reset) => site.rejoin(site.fw1, [reset], site.fw2),
  },
  {
    name: 'no-quorum',
    cause: async ({ fw1, fw2, fw3 }) => {
      await Promise.all([fw2, fw3].map(loseData));
      return await fw1.problem('no-quorum');
    },
    remedy: /run `([^`]+)` on all survivors\. Then run `(.+?)` on one of them/,
    apply: async (site, ...commands) => {
      const printed = await site.fw1.type(...commands);
      await rebuild(site, site.fw1, addOthers.exec(printed)!.slice(1));
    },
  },
  {
    name: 'a backup is restored as the manual describes, on a standby',
    cause: async ({ all, fw2 }) => {
      const backup = fw2.path('raftwall.snapshot');
      await fw2.type(`raftwall snapshot save ${backup}`);
      for (const it of all) await it.type(stop);
      const page = readFileSync(
        join(import.meta.dirname, '../../../../docs/operations/backup.md'),
        'utf8',
      );
      const [, script = '', restore = ''] = /```sh\n([^`]*)^(raftwall snapshot restore .*)/m.exec(
        page,
      )!;
      const input = script.replaceAll(`/${DATA}`, fw2.path(DATA)).replace('/root', fw2.root);
      await fw2.namespace.exec('sh', ['-e'], { input });
      return await fw2.type(restore.replace('/var/backups', fw2.root));
    },
    remedy: addOthers,
    apply: (site, ...commands) => rebuild(site, site.fw2, commands),
  },
];
