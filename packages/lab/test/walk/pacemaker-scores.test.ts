import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { stepsOf } from './readme.ts';

const [onEvery, once] = stepsOf('docs/operations/failover-managers.md');
const HOOK = /<<'END'\n(.*?)^END$/ms.exec(onEvery.script)![1];
const NODES = ['fw1', 'fw2', 'fw3'];

/** The real one needs a running cluster, which layouts.test.ts has. This one keeps the attributes in the CIB file. */
const ATTRD_UPDATER = `#!/bin/sh
on() { crm_attribute --lifetime reboot --name raftwall --node "$@"; }
case $3 in
  --update) on "$RAFTWALL_NODE" --update "$4" ;;
  --node) on "$4" --update "$6" ;;
  --query) for it in ${NODES.join(' ')}; do echo "name=\\"raftwall\\" host=\\"$it\\" value=\\"$(on $it --query --quiet)\\""; done ;;
esac`;

const vip = (id: string): string =>
  `<primitive id="${id}" class="ocf" provider="heartbeat" type="IPaddr2"/>`;
const CLUSTER = `cibadmin --empty >cib.xml
  ${NODES.map((it) => `cibadmin --create --scope nodes --xml-text '<node id="${it}" uname="${it}"/>'`).join('\n')}
  crm_attribute --name stonith-enabled --update false
  cibadmin --create --scope resources --xml-text '<group id="vips">${vip('outside')}${vip('inside')}</group>'`;
const byDefault = (value: string): string =>
  `cibadmin --create --scope configuration --xml-text '<rsc_defaults><meta_attributes id="defaults">
    <nvpair id="sticky" name="resource-stickiness" value="${value}"/></meta_attributes></rsc_defaults>'`;

it.each([
  ...['0', '1', '100', 'INFINITY'].map((it) => [`a default stickiness of ${it}`, byDefault(it)]),
  [
    'a VIP that has its own stickiness',
    'crm_resource --resource inside --meta --set-parameter resource-stickiness --parameter-value 5000',
  ],
  [
    'a preferred firewall',
    `cibadmin --create --scope constraints --xml-text '<rsc_location id="mine" rsc="vips" node="fw1" score="50"/>'`,
  ],
])('by the guide, the VIPs leave a firewall whose daemon has died, with %s', (_, setting) => {
  const cwd = mkdtempSync(join(tmpdir(), 'raftwall-pacemaker-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: `${cwd}:/usr/sbin:/usr/bin`, CIB_file: join(cwd, 'cib.xml') };
  const shell = (script: string): string =>
    execFileSync('sh', ['-ec', script], { cwd, env, encoding: 'utf8', stdio: 'pipe' });
  const settle = (options = ''): string =>
    shell(`crm_simulate --xml-file cib.xml --simulate --save-output next.xml ${options} >/dev/null
      mv next.xml cib.xml && crm_resource --locate --quiet --resource inside`).trim();
  const take = (node: string, epoch: number): string => {
    shell(`RAFTWALL_NODE=${node} RAFTWALL_EPOCH=${epoch} sh hook take`);
    return settle();
  };
  writeFileSync(join(cwd, 'hook'), HOOK.replace('/usr/sbin/', ''));
  writeFileSync(join(cwd, 'attrd_updater'), ATTRD_UPDATER, { mode: 0o755 });
  shell(`${CLUSTER}\n${setting}\n${once.script}`);
  settle(`--quorum true ${NODES.map((it) => `--node-up ${it}`).join(' ')}`);

  expect([take('fw1', 1), take('fw2', 2), take('fw3', 3)]).toEqual(NODES);
  expect(take('fw2', 2), 'after a call that comes too late').toBe('fw3');
});
