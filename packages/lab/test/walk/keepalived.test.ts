import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { DebianSite, OWN_RULES, sharedRoots } from './debian-site.ts';
import { stepsOf } from './readme.ts';

const roots = sharedRoots();
const [install, init] = stepsOf('README.md');
/** raftwall's lines are in keepalived.conf, or in the files that it includes. */
const FILES = "$(find /etc/keepalived -name '*.conf')";
const RESTORE = `for it in ${FILES}; do mv $it.kept $it; done`;

it('in its sandbox, raftwalld detects whether keepalived runs the script and reads the track file', async () => {
  roots().download(install.script);
  const site = await DebianSite.create(roots(), 1);
  await site.take({ where: 'every', script: install.script + OWN_RULES });
  const fw1 = site.on('fw1');
  const status = () =>
    expect.poll(() => fw1.run('raftwall status || true'), { timeout: 20_000, interval: 500 });
  const reloadWith = (edit: string): string =>
    `sed -i.kept '${edit}' ${FILES}\nsystemctl reload keepalived`;
  await fw1.run(init.script.split('\n')[0]);
  await sleep(7_000);
  // Like the script of release 0.3.0, this one does not open the file.
  await fw1.run(reloadWith('s/true <[^;]*; //'));
  await sleep(7_000);
  expect(await fw1.run('journalctl -u raftwalld')).not.toContain('track-file-unused');

  for (const [edit, message] of [
    ['s,/usr/bin/sh,/missing,', 'does not run the script'],
    ['/^ *file /s,/ready,/other,', 'the running keepalived does not read'],
  ] as const) {
    await fw1.run(`${reloadWith(edit)}\nsleep 1\n${RESTORE}`);
    await status().toContain(message);
    await fw1.run('raftwall keepalived-update --yes');
    await status().not.toContain('track-file-unused');
  }
});
