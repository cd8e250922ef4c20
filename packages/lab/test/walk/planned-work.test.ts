import { expect, it } from 'vitest';
import { sharedRoots, startTraffic } from './debian-site.ts';
import { expectGreen, pairFromFile, verdict } from './pair-from-file.ts';
import { blockOf, quoted, stepsOf } from './readme.ts';

const roots = sharedRoots();
const PAGE = 'docs/operations/planned-work.md';
const [check, drain, wait] = stepsOf(PAGE).map((it) => it.script);

/** @returns what `drain` has printed */
async function reboot(site, name) {
  await verdict(site.on(name), check).toContain('Sessions would survive a failure now');
  const printed = await site.on(name).run(drain);
  await site.shutDown(name);
  await site.powerOn(name);
  await site.on(name).run(wait);
  await expectGreen(site);
  return printed;
}

it('no session is lost in a drill, the reboot of each firewall, a transfer, and a power-off of both', async () => {
  const site = await pairFromFile(roots());
  const traffic = await startTraffic(site);
  const transfer = quoted(PAGE, 'raftwall transfer fw1');
  await site.on('fw2').run(transfer);
  expect(await site.on('fw1').run(quoted(PAGE, 'raftwall drill'))).toContain('passed');
  await expectGreen(site);
  expect(await site.activeHolder()).toBe('fw1');

  expect(await reboot(site, 'fw1')).toContain(blockOf(PAGE, 'text'));
  expect(await site.activeHolder()).toBe('fw2');
  await site.on('fw1').run(transfer);
  expect(await site.activeHolder()).toBe('fw1');
  expect(await reboot(site, 'fw2')).toMatch(/fw2 can be rebooted now\.\n$/);

  await site.on('fw2').run(`${drain}${quoted(PAGE, 'raftwall undrain')}`);
  await expectGreen(site);
  await traffic.expectNoneLost();

  for (const name of ['fw2', 'fw1']) await site.shutDown(name);
  await Promise.all(['fw1', 'fw2'].map((name) => site.powerOn(name)));
  await expectGreen(site);
  expect(await site.on('fw1').run(check)).toContain(quoted(PAGE, 'last boot'));
  await traffic.expectAlive();
}, 900_000);
