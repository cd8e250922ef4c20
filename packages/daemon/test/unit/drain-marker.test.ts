import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DrainMarker } from '../../src/storage/drain-marker.ts';

let directory = '';
const open = (boot = 'first') => DrainMarker.open(directory, boot);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'raftwall-drain-'));
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2027-01-01T12:00Z') });
});

afterEach(() => {
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

it.each([
  ['a restart', 'first', '2027-01-01T12:00:20Z', true, 40_000],
  ['a reboot', 'second', '2027-01-01T12:00:20Z', false, 40_000],
  ['the deadline', 'first', '2027-01-01T12:01:01Z', false, 0],
  ['a reboot with a clock that is years behind', 'second', '2020-01-01T00:00Z', false, 60_000],
])('a drain for a minute, after %s', async (_, boot, time, startsDrained, remainingMs) => {
  await (await open()).keep(60_000);
  vi.setSystemTime(Date.parse(time));
  const maintenance = { remainingMs, hasRebooted: boot !== 'first' };
  expect(await open(boot)).toMatchObject({ startsDrained, maintenance });
});

it('a drain without a deadline replaces one with a deadline, and lasts until it is cleared', async () => {
  const marker = await open();
  await marker.keep(60_000);
  await marker.keep(null);
  expect(await open('second')).toMatchObject({ startsDrained: true, maintenance: null });
  await marker.clear();
  expect(await open()).toMatchObject({ startsDrained: false, maintenance: null });
});

it.each(['raftwalld starts drained until `raftwall undrain`.\n', '', 'null', '{"until":"soon"}'])(
  'the text %j is a drain without a deadline, and silences nothing',
  async (text) => {
    writeFileSync(join(directory, 'drained'), text);
    expect(await open()).toMatchObject({ startsDrained: true, maintenance: null });
  },
);
