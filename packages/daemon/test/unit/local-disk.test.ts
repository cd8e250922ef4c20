import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openLocalDisk } from '../../src/storage/local-disk.ts';
import { hasClockRun } from '../../src/storage/wall-clock.ts';

const warnings: string[] = [];
const logger = { warn: (_, message) => warnings.push(message) };

it('the stamp outlasts a restart, and counts as missing only if its copy is damaged too', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-stamp-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [file, open] = [join(directory, 'last-sync'), () => openLocalDisk(directory, {}, logger)];
  const stamp = { applied: { index: 7, term: 2 }, synced: null };
  expect((await open()).stamp).toBeNull();
  await (await open()).write(stamp);
  expect(warnings).toEqual([]);
  const good = readFileSync(file, 'utf8');
  for (const damaged of ['', good.slice(0, 80), good.replace('7', '8'), '\0'.repeat(4_096)]) {
    writeFileSync(file, damaged);
    expect((await open()).stamp).toEqual(stamp);
    expect(warnings.pop()).toBe(`${file} is damaged or missing. Its copy is used`);
    writeFileSync(`${file}.copy`, damaged);
    expect((await open()).stamp).toBeNull();
    expect(warnings.pop()).toMatch(/and its copy are damaged.*sets may lack/);
    await (await open()).write(stamp);
    expect((await open()).stamp).toEqual(stamp);
  }
});

it('the copy of the stamp follows a ban and a save at once, but not each batch of flows', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-stamp-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const disk = await openLocalDisk(directory, {}, logger);
  const copiedIndex = async (index, fields = {}, isUrgent = false) => {
    await disk.write({ applied: { index, term: 1 }, synced: null, ...fields }, isUrgent);
    writeFileSync(join(directory, 'last-sync'), 'damaged');
    return (await openLocalDisk(directory, {}, logger)).stamp.applied.index;
  };
  const saved = { wallMs: 1, kernel: 'k', isWhole: true };
  expect(await copiedIndex(1)).toBe(1);
  expect(await copiedIndex(2)).toBe(1);
  expect(await copiedIndex(3, {}, true)).toBe(3);
  expect(await copiedIndex(4, { saved })).toBe(4);
  expect(await copiedIndex(5, { saved: { ...saved, isWhole: false } })).toBe(5);
});

const nowMs = Date.UTC(2026, 5);
const container = { since_epoch: nowMs / 1_000, uptime: '300.5 7' };
const startedAt = (ticks) => `1 (a (b) c) S ${'0 '.repeat(18)}${ticks} 7 7`;
it.each([
  ['a hardware clock', { since_epoch: nowMs / 1_000 }, true],
  ['a hardware clock in local time', { since_epoch: nowMs / 1_000 - 8 * 3_600 }, true],
  ['an empty battery', { since_epoch: Date.UTC(2000, 0) / 1_000 }, false],
  ['no hardware clock', {}, false],
  ['no hardware clock, but NTP', { ntp: 'yes\n' }, true],
  ['a virtual machine', { available_clocksource: 'tsc kvm-clock' }, true],
  ['a boot before the last sync', { since_epoch: nowMs / 1_000, uptime: '300.5 7' }, false],
  ['a system container that has just booted', { ...container, stat: startedAt(29_000) }, true],
  ['a system container whose clock has gone back', { ...container, stat: startedAt(100) }, false],
  ['a container whose host has kept running', { boot_id: 'a-a\n', uptime: '300.5 7' }, true],
])('whether the clock shows an outage of a minute, with %s', async (_, given, expected) => {
  const facts = { boot_id: 'b-b\n', uptime: '20.5 7', ntp: 'no\n', ...given };
  const host = {
    read: async (path) => facts[path.split('/').at(-1)]?.toString() ?? null,
    output: async () => facts.ntp,
  };
  expect(await hasClockRun({ wallMs: nowMs - 60_000, kernel: 'aa01' }, host, nowMs)).toBe(expected);
});
