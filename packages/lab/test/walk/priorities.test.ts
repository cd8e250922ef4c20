import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { DebianSite, OWN_RULES, sharedRoots } from './debian-site.ts';
import { stepsOf } from './readme.ts';

const roots = sharedRoots();
const NICE_OF_THREADS = 'ps -Lo ni= -p "$(systemctl show -P MainPID raftwalld)" | xargs';

it('under the unit, the main thread goes first in strict, and only there', async () => {
  const [install, init] = stepsOf('README.md');
  roots().download(install.script);
  const site = await DebianSite.create(roots(), 1);
  const machine = site.on('fw1');
  await machine.run([install.script, OWN_RULES, init.script].join('\n'));
  const file = join(machine.root, 'etc/raftwall/raftwall.yaml');
  for (const [mode, nice] of Object.entries({ strict: /^-20 -10 /, follow: /^-15 -20 / })) {
    const config = parseDocument(readFileSync(file, 'utf8'));
    config.setIn(['vrrp', 'mode'], mode);
    writeFileSync(file, String(config));
    await machine.run('systemctl restart raftwalld');
    expect(await machine.run(NICE_OF_THREADS), mode).toMatch(nice);
  }
});
