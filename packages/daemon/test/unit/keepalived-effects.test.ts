import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TrackFile } from '@raftwall/keepalived';
import { FileAccessCounter } from '@raftwall/netlink';
import { expect, it, onTestFinished, vi } from 'vitest';
import { KeepalivedEffects } from '../../src/health/keepalived/keepalived-effects.ts';

const older = { name: 'alive', runsAs: ['root'], intervalMs: 1_000, command: ['sh', '-c', 'find'] };
const current = { ...older, command: ['sh', '-c', 'true <ready; find'] };
const healthy = {
  reads: true,
  opens: true,
  forks: true,
  isWorking: true,
  script: current,
  stepMs: 500,
  awaitsAnnouncement: true,
};

/** A real file and real inotify. @returns a function that polls while keepalived behaves in one way */
function observed(isRefused = false) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-effects-'));
  const path = join(directory, 'ready');
  const [file, accesses] = [new TrackFile({ path }), new FileAccessCounter(path)];
  onTestFinished(() => {
    accesses.close();
    rmSync(directory, { recursive: true });
  });
  const announce = vi.spyOn(file, 'announce');
  let [nowMs, activity] = [0, 0];
  const process = { pid: 7, scriptActivity: () => activity };
  const effects = new KeepalivedEffects({
    file,
    accesses,
    process,
    isRefused: async () => isRefused,
  });
  return async (polls: number, changes: Partial<typeof healthy> = {}) => {
    const behavior = { ...healthy, ...changes };
    const { reads, opens, forks, isWorking, script, stepMs, awaitsAnnouncement } = behavior;
    for (let i = 0; i < polls; i += 1) {
      file.set(nowMs < 2_000 ? 0 : 1);
      if (reads) readFileSync(path);
      if (opens) closeSync(openSync(path, 'r'));
      if (forks) activity += 1;
      nowMs += stepMs;
      effects.poll(isWorking, script, nowMs);
      if (awaitsAnnouncement) await announce.mock.results.at(-1)?.value;
    }
    return [effects.ignoresFile, effects.idleScript];
  };
}

it.each([
  ['reads the file and runs the script', {}, [false, null]],
  ['does not read the file', { reads: false }, [true, null]],
  ['runs only other scripts', { opens: false }, [false, 'alive']],
  [
    'runs the script rarely',
    { opens: false, script: { ...current, intervalMs: 9_000 } },
    [false, null],
  ],
  ['runs an older script', { opens: false, script: older }, [false, null]],
  ['has disabled an older script', { opens: false, forks: false, script: older }, [false, 'alive']],
  ['is stopped', { reads: false, opens: false, isWorking: false }, [false, null]],
])('a keepalived that %s', async (_, changes, expected) => {
  const run = observed();
  expect(await run(14, changes)).toEqual(expected);
  expect(await run(2)).toEqual([false, null]);
});

it('a paused machine raises no alarm, and one read by an operator clears none', async () => {
  const [run, silent] = [observed(), { reads: false, opens: false }];
  await run(5);
  expect(await run(1, { ...silent, stepMs: 60_000 })).toEqual([false, null]);
  await run(10, silent);
  expect(await run(1)).toEqual([true, 'alive']);
});

it.each([
  ['reads the file', true],
  ['does not read the file', false],
])(
  'a daemon that polls before its announcement ends judges a keepalived that %s',
  async (_, reads) => {
    const run = observed();
    await run(5);
    for (let round = 0; round < 10; round += 1) {
      await run(1, { reads: false, stepMs: 1_000, awaitsAnnouncement: false });
      await run(1, { reads, stepMs: 1_000 });
    }
    expect(await run(0)).toEqual([!reads, null]);
  },
);

it('the file is announced once a second, and keepalived need not read it more often', async () => {
  const announce = vi.spyOn(TrackFile.prototype, 'announce');
  const run = observed();
  await run(1);
  for (let second = 0; second < 10; second += 1) {
    await run(1, { reads: false });
    expect(await run(1)).toEqual([false, null]);
  }
  expect(announce).toHaveBeenCalledTimes(10);
});

it('keepalived is not blamed while an announcement hangs', async () => {
  const run = observed();
  await run(5);
  expect(await run(14, { reads: false, awaitsAnnouncement: false })).toEqual([false, null]);
});

it.each([
  [false, null],
  [true, 'alive'],
])('an older script counts until the reload (refused: %s)', async (isRefused, idle) => {
  const run = observed(isRefused);
  await run(4, { opens: false, script: older });
  expect(await run(14, { opens: false })).toEqual([false, idle]);
});
