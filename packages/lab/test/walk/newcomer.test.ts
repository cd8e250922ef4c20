import { expect, it } from 'vitest';
import type { Traffic } from '../../src/index.ts';
import { launchOnWorkstation } from '../dashboard/workstation.ts';
import { DebianSite, OWN_RULES, sharedRoots } from './debian-site.ts';
import type { Machine } from './machine.ts';
import { type Step, stepsOf } from './readme.ts';

const FIREWALLS = 3;
const SESSIONS = 200;
const TYPED_LINES_MAX = 10;
const CONFIG = '/etc/raftwall/raftwall.yaml';

const roots = sharedRoots();

/** Fresh Debian machines after the step that installs the package. */
async function installed({ script }: Step, firewalls = FIREWALLS): Promise<DebianSite> {
  roots().download(script);
  const site = await DebianSite.create(roots(), firewalls);
  await site.take({ where: 'every', script: `${script}\ntest -z "$(command -v node nodejs)"` });
  return site;
}

async function openSessions(site: DebianSite): Promise<Traffic> {
  await site.activeHolder();
  const traffic = await site.openSessions({ sessions: SESSIONS });
  await site.everyKernelHas(SESSIONS);
  return traffic;
}

async function expectSurvival(site: DebianSite, traffic: Traffic, loser: string): Promise<void> {
  await site.powerOff(loser);
  await traffic.assertSurvival();
  await site.activeHolder();
}

/** Opens the first dashboard that `raftwall api-token create` printed, from a workstation on the members' network. */
async function expectDashboard(site: DebianSite, printed: string): Promise<void> {
  const browser = await launchOnWorkstation(site, FIREWALLS + 1);
  try {
    // The cluster's own CA is not in the browser.
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto(/https:\/\/\S+/.exec(printed)![0]);
    await page.locator('#token').fill(/\b[0-9a-f]{64}\b/.exec(printed)![0]);
    await page.keyboard.press('Enter');
    const holder = await site.activeHolder();
    await page.locator('#verdict[data-tone=good]', { hasText: `${holder} carries` }).waitFor();
    await page.locator('#flows-link').click();
    await page.locator('#flow-rows tr', { hasText: 'ESTABLISHED' }).first().waitFor();
  } finally {
    await browser.close();
  }
}

it('the README leads from fresh Debians to a cluster in ten lines, whose sessions survive a power loss', async () => {
  const steps = stepsOf('README.md');
  const typed = ({ where, script }: Step): number =>
    script.trim().split('\n').length * (where === 'every' ? FIREWALLS : 1);
  expect(steps.reduce((sum, step) => sum + typed(step), 0)).toBeLessThanOrEqual(TYPED_LINES_MAX);
  const site = await installed(steps.shift()!);
  await site.take({ where: 'every', script: OWN_RULES });
  const printed: string[] = [];
  for (const step of steps) printed.push(...(await site.take(step)));
  const traffic = await openSessions(site);
  await expectDashboard(site, printed.at(-1)!);
  await expectSurvival(site, traffic, await site.activeHolder());
  await traffic.close();
}, 600_000);

it('the tutorial leads a fresh pair through a power loss that every session survives', async () => {
  const [install, rules, init, joining, ...lessons] = stepsOf('docs/tutorial.md');
  const site = await installed(install!, 2);
  for (const step of [rules!, init!, joining!]) await site.take(step);
  await expect
    .poll(() => site.on('fw2').run('raftwall status'), { interval: 500, timeout: 30_000 })
    .toContain('fw1 carries the traffic. fw2 can take over. Sessions would survive a failure now.');
  const traffic = await openSessions(site);
  const [afterwards, back] = lessons.splice(-2) as [Step, Step];
  for (const step of lessons) await site.take(step);
  expect(await site.activeHolder()).toBe('fw1');
  await site.powerOff('fw1');
  await traffic.assertSurvival();
  expect((await site.take(afterwards))[0]).toMatch(/ESTABLISHED/);
  await site.powerOn('fw1');
  expect((await site.take(back))[0]).toMatch(/^equal$/m);
  expect(await site.activeHolder()).toBe('fw2');
  await traffic.close();
}, 600_000);

/** `systemctl reload` applies a good file and fails on a bad one. The process stays the same. */
async function expectReload(machine: Machine): Promise<void> {
  const pid = (): Promise<string> => machine.run('systemctl show --value -p MainPID raftwalld');
  const before = await pid();
  await machine.run(`echo 'log: { level: loud }' >>${CONFIG}`);
  await expect(machine.run('systemctl reload raftwalld')).rejects.toThrow(/failed/);
  await machine.run(`sed -i s/loud/debug/ ${CONFIG} && systemctl reload raftwalld`);
  await expect
    .poll(() => machine.run('journalctl -u raftwalld -o cat'))
    .toMatch(/Configuration reloaded.*log\.level/);
  expect(await pid()).toBe(before);
}

/** The unit's sandbox allows the comparison, and the journal has its line with the priority of an error. */
async function expectDifference(machine: Machine): Promise<void> {
  const errors = () => machine.run('journalctl -u raftwalld -p err -o cat');
  await machine.run(
    "nft 'table inet extra { chain c { type filter hook forward priority 0; tcp dport 4711 drop; }; }'",
  );
  await expect.poll(errors, { interval: 500 }).toContain('tcp dport 4711 drop');
  expect(await errors()).not.toContain('Configuration reloaded');
  await machine.run('nft delete table inet extra');
  await expect.poll(() => machine.status()).toHaveProperty('health.sessionsSafe', true);
}

it('the manual setup gives a cluster too; under the unit, the mode sync, the priority and reload work', async () => {
  const [install, ...steps] = stepsOf('docs/reference/manual-setup.md');
  const site = await installed(install!);
  const toTokens = steps.pop()!;
  for (const step of steps) await site.take(step);
  await site.on('fw1').run('for id in fw1 fw2 fw3; do scp pki/ca.key "root@$id:/root/"; done');
  for (const machine of site.machines.values()) {
    await machine.run(`echo 'replication: { default: sync }' >>${CONFIG}\n${toTokens.script}`);
  }
  expect(await site.on('fw2').run('raftwall token create')).toMatch(/^rw1\./m);
  const traffic = await openSessions(site);
  const holder = await site.activeHolder();
  expect(await site.on(holder).run('nft list table inet raftwall')).toContain('chain hold');
  const { sync } = (await site.on(holder).status()) as { sync: { protected: number } };
  expect(sync.protected).toBeGreaterThan(0);
  const nice = 'ps -o ni= -p "$(systemctl show --value -p MainPID raftwalld)"';
  expect((await site.on(holder).run(nice)).trim()).toBe('-15');
  await expectReload(site.on(holder));
  await expectDifference(site.on(holder));
  await expectSurvival(site, traffic, holder);
  await traffic.close();
}, 600_000);
