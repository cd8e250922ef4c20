import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { applyRuleset } from '../../src/index.ts';
import { REPOSITORY } from './debian-roots.ts';
import { DebianSite, sharedRoots } from './debian-site.ts';
import type { Machine } from './machine.ts';
import { stepsOf } from './readme.ts';

const FIRST_RELEASE = '630aeef';
const CONFIG = '/etc/raftwall/raftwall.yaml';
const TOOLS = 'apt-get install -y --no-install-recommends conntrack nftables openssl procps';

const roots = sharedRoots();
const documented = (where: string): string =>
  stepsOf('docs/install.md').find((step) => step.where === where)!.script;

async function freshMachine(packages: string): Promise<[DebianSite, Machine]> {
  roots().download(packages);
  const site = await DebianSite.create(roots(), 1);
  const machine = site.on('fw1');
  await applyRuleset(machine.namespace, {});
  await machine.run(packages);
  return [site, machine];
}

/** Starts a cluster of one, and gives it a flow. */
async function startAlone(machine: Machine): Promise<void> {
  await machine.run(`cat >${CONFIG} <<EOF
cluster: { name: one, members: [{ id: fw1, address: "10.77.0.1:7650" }] }
node: { id: fw1 }
peers: { insecure: true }
EOF
    systemctl enable --now raftwalld
    raftwall status --wait-ready 60`);
  await expect.poll(() => machine.status()).toMatchObject({ active: 'fw1' });
  await machine.run(
    'conntrack -I -p udp -s 10.1.0.1 -d 10.2.0.2 --sport 1000 --dport 2000 -t 900 -u SEEN_REPLY,ASSURED',
  );
  await expect.poll(() => machine.status()).toMatchObject({ flows: 1 });
}

const runtimeOf = (machine: Machine): Promise<string> =>
  machine.run('readlink "/proc/$(systemctl show --value -p MainPID raftwalld)/exe"');

/** Builds the release's package by its own script, and a package `nodejs` of the program that runs this test. @returns both files */
function buildFirstRelease(): string[] {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-release-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const shell = (script: string) =>
    execFileSync('bash', ['-euc', script, REPOSITORY], { cwd: directory, stdio: 'pipe' });
  for (const path of ['nodejs/DEBIAN', 'nodejs/usr/bin', 'out'])
    mkdirSync(join(directory, path), { recursive: true });
  copyFileSync(process.execPath, join(directory, 'nodejs/usr/bin/node'));
  writeFileSync(
    join(directory, 'nodejs/DEBIAN/control'),
    `Package: nodejs\nVersion: ${process.versions.node}\nArchitecture: all\nMaintainer: nobody <nobody@localhost>\nDescription: Node.js\n`,
  );
  shell(`dpkg-deb -Znone --root-owner-group --build nodejs out/nodejs.deb
    git clone --quiet --no-checkout "$0" source && cd source && git checkout --quiet ${FIRST_RELEASE}
    npm ci && npm run build && DPKG_DEB_COMPRESSOR_LEVEL=0 bash deploy/debian/build.sh ../out`);
  return readdirSync(join(directory, 'out')).map((name) => join(directory, 'out', name));
}

it('the upgrade from the package of release 0.1.0 keeps data and configuration, and frees nodejs', async () => {
  const old = buildFirstRelease();
  const [, machine] = await freshMachine(`${TOOLS} adduser`);
  await machine.run('mkdir old');
  for (const file of old)
    copyFileSync(file, join(machine.root, 'root/old', file.split('/').at(-1)!));
  await machine.run('apt-get install -y --no-install-recommends ./old/*.deb');
  await startAlone(machine);
  expect(await runtimeOf(machine)).toBe('/usr/bin/node\n');
  const files = `cat ${CONFIG} /etc/sysctl.d/60-raftwall.conf`;
  const before = await machine.run(`echo '# mine' >>/etc/sysctl.d/60-raftwall.conf; ${files}`);
  const activations = async () => JSON.parse(await machine.run('raftwall activations --json'));
  const [history, { term }] = [await activations(), await machine.status()];
  expect(history).toHaveLength(1);

  await machine.run(
    'apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold ./raftwall_*.deb',
  );
  expect(await runtimeOf(machine)).toBe('/usr/lib/raftwall/bin/node\n');
  await machine.run('apt-get purge -y nodejs && raftwall status --wait-ready 60');
  expect(await machine.run(files)).toBe(before);
  expect(await activations()).toEqual(
    expect.arrayContaining([expect.objectContaining(history[0])]),
  );
  const after = await machine.status();
  expect(after['flows']).toBe(1);
  expect(after['term']).toBeGreaterThan(term as number);
}, 900_000);

it('the tarball installs as the manual says, and starts again after a power loss', async () => {
  const [site, machine] = await freshMachine(TOOLS);
  await machine.run(documented('tar'));
  expect(await machine.run('stat -c "%U %G %a" /etc/raftwall')).toBe('root raftwall 750\n');
  await startAlone(machine);
  await site.powerOff('fw1');
  await site.powerOn('fw1');
  expect(await runtimeOf(site.on('fw1'))).toBe('/usr/local/lib/raftwall/bin/node\n');
  expect(await site.on('fw1').run('journalctl -b -u raftwall-boot')).toContain('are dropped until');
  expect(await site.on('fw1').run('sysctl -n net.netfilter.nf_conntrack_tcp_be_liberal')).toBe(
    '1\n',
  );
});

it('the RPM package installs, restarts the daemon at an upgrade, and leaves the data when it is erased', async () => {
  const [, machine] = await freshMachine(`${TOOLS} rpm`);
  // Debian's packages are not in rpm's database.
  const install = 'rpm --upgrade --replacepkgs --nodeps raftwall-*.rpm';
  await machine.run(install);
  await startAlone(machine);
  const pid = (): Promise<string> => machine.run('systemctl show --value -p MainPID raftwalld');
  const first = await pid();
  await machine.run(`${install} && raftwall status --wait-ready 60`);
  expect(await pid()).not.toBe(first);
  await machine.run('rpm --erase raftwall');
  expect(await pid()).toBe('0\n');
  await machine.run(
    `test ! -e /usr/lib/raftwall; test -s ${CONFIG}; test -s /var/lib/raftwall/log/vote`,
  );
});
