import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { configuration } from '../../src/conntrackd.ts';
import { plan } from '../../src/index.ts';
import { keepalivedOfPair } from '../setup/conntrackd-pair.ts';
import type { DebianRoots } from './debian-roots.ts';
import { DebianSite, OWN_RULES } from './debian-site.ts';
import { stepsOf } from './readme.ts';

export const SCRIPT = '/etc/conntrackd/primary-backup.sh';
export const KEEPALIVED = '/etc/keepalived/keepalived.conf';
export const SYSCTLS = `sysctl -a 2>/dev/null | grep -E '^net.(netfilter|ipv4.conf.all)' | grep -vE '_(count|events) '`;

/** Debian's conntrackd with its cache and its notify script, and the package of raftwall beside it. */
export async function conntrackdPair(roots: DebianRoots): Promise<DebianSite> {
  const [install] = stepsOf('README.md');
  roots.download(`${install.script.trim()} conntrackd`);
  const site = await DebianSite.create(roots, 2);
  for (const [at, machine] of [site.on('fw1'), site.on('fw2')].entries()) {
    await machine.run('apt-get install -y conntrackd procps && systemctl stop conntrackd');
    const before = await machine.run(SYSCTLS);
    await machine.run(`${install.script}\nsystemctl restart systemd-sysctl`);
    expect(await machine.run(SYSCTLS)).toBe(before);
    const conntrackd = configuration('/var/lock', at + 1, 2 - at, true).replace(
      'General {',
      '$& Systemd on',
    );
    writeFileSync(
      join(machine.root, 'etc/conntrackd/conntrackd.conf'),
      conntrackd.replace('conntrackd.lock', 'conntrack.lock'),
    );
    writeFileSync(
      join(machine.root, KEEPALIVED),
      keepalivedOfPair(SCRIPT, `state BACKUP\n    priority ${at === 0 ? 150 : 100}`),
      { mode: 0o600 },
    );
    // The notify script starts a second conntrackd if the first does not answer yet.
    await machine.run(`${OWN_RULES}
      install /usr/share/doc/conntrackd/examples/sync/primary-backup.sh ${SCRIPT}
      systemctl start conntrackd
      systemctl start keepalived`);
  }
  await expect.poll(() => site.on('fw1').run('ip address')).toContain(plan.virtualLeft);
  return site;
}
