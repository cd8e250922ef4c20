import { chmodSync, chownSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { keepalivedChecks } from '@raftwall/daemon/host-checks';
import { livenessScript } from '@raftwall/daemon/setup';
import { priorityRuleOf, readKeepalivedConf } from '@raftwall/keepalived/conf';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { directoryWith } from '../support/keepalived-files.ts';
import { type PlannedFirewall, plannedFirewalls } from '../support/planned-cluster.ts';
import { runMain } from '../support/run-main.ts';

type Cluster = readonly PlannedFirewall[];

const MAIN = 'etc/keepalived/keepalived.conf';

function plain(priority: number, checkWeight = 0, tracking = ''): string {
  return `vrrp_script uplink {\n script /bin/true\n weight ${checkWeight}\n}
vrrp_instance VI {\n interface eth0\n virtual_router_id 5\n priority ${priority}
 virtual_ipaddress { 198.18.0.1/24 }\n track_script { uplink }\n${tracking}}\n`;
}

/** Both weights on top of the priority, as in the manual setup and in release 0.2.0. */
function added(
  { trackFile }: PlannedFirewall,
  priority: number,
  weight: number,
  checkWeight = 0,
): string {
  return `track_file ready {\n file ${trackFile}\n weight ${weight}\n}
vrrp_script alive_ready {\n${livenessScript(trackFile).join('\n')}\n weight ${weight}\n}
${plain(priority, checkWeight, ' track_file { ready }\n track_script { alive_ready }\n')}`;
}

async function joined(...priorities: readonly number[]): Promise<Cluster> {
  const cluster = await plannedFirewalls(directoryWith(), priorities.length);
  for (const [i, firewall] of cluster.entries()) {
    firewall.text = plain(priorities[i]!);
    await firewall.setUp(cluster[i - 1]);
  }
  return cluster;
}

function rewrite(
  cluster: Cluster,
  priorities: readonly number[],
  weight: number,
  checkWeight = 0,
): Cluster {
  for (const [i, it] of cluster.entries()) {
    it.text = added(it, priorities[i]!, weight, checkWeight);
    it.bands = [];
  }
  return cluster;
}

/** One round must be enough, and a second must change nothing. @returns The ready priorities, and then the weight. */
async function updated(cluster: Cluster): Promise<readonly number[]> {
  const lines = () => cluster.map(({ text }) => text.match(/priority \d+/g));
  const written = lines();
  for (const it of cluster) await it.update(cluster);
  expect(lines()).toEqual(written);
  const texts = cluster.map(({ whole }) => whole);
  for (const it of cluster) await it.update(cluster);
  expect(cluster.map(({ whole }) => whole)).toEqual(texts);
  const { weight } = cluster[0]!.placement!;
  const readies = cluster.map(({ placement }) => placement!.ready);
  expect(Math.max(...readies) - Math.min(...readies)).toBeLessThan(weight);
  for (const { machine, trackFile } of cluster) {
    const rule = priorityRuleOf(readKeepalivedConf(machine.keepalivedFile), trackFile)!;
    expect(rule).toMatchObject({
      fileWeight: weight,
      scriptWeight: weight,
      notifiesPriority: rule.hasWeightedChecks,
    });
  }
  return [...readies, weight];
}

describe.each<[string, (firewall: PlannedFirewall, priority: number) => string]>([
  ['the file from before the setup', (_, priority) => plain(priority)],
  ['blocks with weight 20', (it, priority) => added(it, priority, 20)],
  ['no track file', ({ whole }) => whole.replace(/track_file [^}]*}/g, '')],
  [
    'no definition of the track file',
    ({ whole }) => whole.replace(/track_file \w*ready [^}]*}/, ''),
  ],
  ['an untracked track file', ({ whole }) => whole.replace(/track_file \{[^}]*}/, '')],
  ['an untracked script', ({ whole }) => whole.replace(/(\{\s+)\w*alive\w*/, '$1')],
  ['another path', ({ whole, trackFile }) => whole.replaceAll(trackFile, '/run/old')],
])("H7: %s gets the cluster's weight and its old rank", (name, damaged) => {
  it.each([0, 1])('on firewall %i, after init, release 0.2.0 and a manual setup', async (i) => {
    const priorities = [120, 100];
    const cluster = await joined(...priorities);
    const firewall = cluster[i]!;
    firewall.text = damaged(firewall, priorities[i]!);
    expect(await updated(cluster)).toEqual([120, 100, 59]);
    for (const bands of [[{ priority: 120, weight: 60 }], []]) {
      for (const it of rewrite(cluster, priorities, 60)) it.bands = bands;
      firewall.text = damaged(firewall, priorities[i]!);
      // Nothing shows that a manual setup ever had the script, so a priority that fits is kept.
      const isKept = name === 'an untracked script' && i === 0 && bands.length === 0;
      expect(await updated(cluster)).toEqual([isKept ? 180 : 240, 220, 60]);
    }
  });
});

it.each(['repeat', 'update'])(
  '%s makes the priorities equal for a new nopreempt',
  async (command) => {
    const cluster = await joined(150, 140);
    for (const it of cluster) it.text = it.text.replace('interface eth0', '$&\n nopreempt');
    for (const it of cluster) await it[command](cluster);
    expect(cluster.map(({ placement }) => placement.ready)).toEqual([150, 150]);
    expect(await updated(cluster)).toEqual([150, 150, 74]);
  },
);

it('keeps the differences that weighted checks depend on, and raises the weight', async () => {
  const cluster = rewrite(await joined(100, 100), [150, 100], 20, -30);
  expect(await updated(cluster)).toEqual([190, 140, 51]);
});

it('keeps the order of any three priorities, updated from the highest down', {
  tags: ['long'],
  timeout: 60_000,
}, async () => {
  const cluster = await joined(100, 100, 100);
  const tens = fc.integer({ min: 1, max: 21 }).map((it) => 10 * it);
  const order = (all: readonly number[]): number[] =>
    [0, 1, 2].map((i) => Math.sign(all[i]! - all[(i + 1) % 3]!));
  const property = fc.asyncProperty(fc.tuple(tens, tens, tens), async (drawn) => {
    const priorities = drawn.toSorted((a, b) => b - a);
    expect(order(await updated(rewrite(cluster, priorities, 20)))).toEqual(order(priorities));
  });
  await fc.assert(property, { numRuns: 20 });
});

it('H4: brings back the checks that release 0.2.0 hid above 254, but not while a standby lacks flows', async () => {
  const cluster = rewrite(await joined(100, 100), [150, 140], 51, 100);
  const [master, standby] = cluster as [PlannedFirewall, PlannedFirewall];
  for (const it of cluster) it.bands = [{ priority: 150, weight: 51 }];
  const finding = (): unknown =>
    keepalivedChecks(readKeepalivedConf(master.machine.keepalivedFile), master.config).find(
      ({ check }) => check === 'keepalived.priority',
    );
  expect(finding()).toMatchObject({ severity: 'warning' });
  standby.isReady = false;
  await expect(master.update(cluster)).rejects.toThrow('fw2 could take the VIPs');
  standby.isReady = true;
  expect(await updated(cluster)).toEqual([250, 240, 51]);
  expect(finding()).toMatchObject({ severity: 'ok' });
});

it("replaces the script of release 0.3.0, and keeps an operator's own", async () => {
  const cluster = await joined(100);
  const firewall = cluster[0]!;
  const current = firewall.whole;
  const older = current.replace(/"\S+ -c 'true <\S+ /, `"/bin/sh -c '`);
  const own = older.replace('-3seconds', '-2seconds');
  expect(older).not.toBe(current);
  firewall.text = older;
  await firewall.update(cluster);
  expect(firewall.whole.match(/script ".*/g)).toEqual(current.match(/script ".*/g));
  firewall.text = own;
  await firewall.update(cluster);
  expect(firewall.text).toBe(own);
});

describe('the command', () => {
  const update = (root: string, ...more: readonly string[]): ReturnType<typeof runMain> =>
    runMain('/nowhere', ['keepalived-update', '--root', root, '--yes', ...more]);

  async function member(files: Readonly<Record<string, string>>): Promise<string> {
    const root = directoryWith(files);
    const own = ['--id', 'fw1', '--address', '127.0.0.1', '--root', root, '--yes'];
    expect(await runMain('/nowhere', ['init', '--name', 'edge', ...own])).toMatchObject({
      code: 0,
    });
    return root;
  }

  it("gives raftwalld's user the FIFO, and read access but no write access", async () => {
    const lan = 'etc/keepalived/conf.d/lan';
    const root = await member({ [MAIN]: 'include conf.d/*\n', [lan]: plain(100) });
    const paths = [MAIN, lan, 'etc/keepalived/conf.d'].map((it) => join(root, it));
    const rights = (): string[] =>
      paths.map((it) => `${statSync(it).gid} ${statSync(it).mode.toString(8).slice(-3)}`);
    for (const [i, mode] of [0o600, 0o660, 0o700].entries()) chmodSync(paths[i]!, mode);
    chownSync(join(root, 'var/lib/raftwall'), 65_534, 65_534);
    expect((await update(root, '--dry-run')).out).toContain(`${lan} gets the group of nobody`);
    expect(rights()).toEqual(['0 600', '0 660', '0 700']);
    expect((await update(root, '--verbose')).out).toMatch(/^\+ +vrrp_notify_fifo \S+ nobody$/m);
    expect(rights()).toEqual(['65534 640', '65534 640', '65534 750']);
    expect(JSON.parse((await update(root, '--json')).out)).toMatchObject({ changed: false });
  });

  it('tracks by FAULT in the mode strict', async () => {
    const root = await member({ [MAIN]: plain(100) });
    const config = join(root, 'etc/raftwall/raftwall.yaml');
    writeFileSync(config, readFileSync(config, 'utf8').replace('mode: follow', 'mode: strict'));
    writeFileSync(join(root, MAIN), plain(250, 0, 'nopreempt\n'));
    expect(await update(root)).toMatchObject({ code: 0, err: '' });
    expect(readKeepalivedConf(join(root, MAIN)).instances).toMatchObject([
      { priority: 250, nopreempt: true, trackFiles: [{ weight: 0, reverse: true }] },
    ]);
  });

  it('H5: adds no sync group where raftwalld follows one of two instances', async () => {
    const text = `${plain(100)}vrrp_instance other {\n interface eth1\n virtual_ipaddress { 198.18.1.1 }\n}\n`;
    const root = await member({ [MAIN]: plain(100).replace('/24', '/24\n198.18.1.1') });
    writeFileSync(join(root, MAIN), text);
    expect(await update(root)).toMatchObject({ code: 0, err: '' });
    const tracking = { trackFiles: [{ name: 'raftwall_offset' }, { name: 'raftwall_ready' }] };
    expect(readKeepalivedConf(join(root, MAIN))).toMatchObject({
      groups: [],
      instances: [tracking, tracking],
    });
  });

  it('refuses a machine that is no member, or does not use keepalived', async () => {
    expect((await update(directoryWith())).err).toContain('raftwall.yaml does not exist');
    expect((await update(await member({}))).err).toContain('fw1 does not use keepalived');
  });
});
