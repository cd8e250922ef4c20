import { type SimulationReport, Simulator, type SimulatorOptions } from 'raft-ts/testing';
import { describe, expect, it } from 'vitest';
import { bySize } from '../size.ts';
import { traceOfProcess } from './replay.ts';

const program = new URL('../../dist/testing/simulate.js', import.meta.url);

/** Seeds that once failed, and what they failed by. */
const regressions: readonly (readonly [options: SimulatorOptions, found: string])[] = [
  [
    { seed: 2129, disk: true },
    'the page cache showed a group whose sync had failed before the member started again',
  ],
  [{ seed: 2216, disk: true }, 'the same, and a later group in the same segment'],
  [{ seed: 12_004_228 }, 'a majority had to serve whose state only the third member had'],
  [{ seed: 20_004_614 }, 'a received snapshot was said to be current and was not'],
  [{ seed: 21_063_458 }, 'a leader without its state could hand over to a torn member alone'],
  [{ seed: 41_000_131 }, 'a member that its disk had stopped was taken for the leader'],
  [{ seed: 21_071_863 }, 'the log was torn that a lost state had to come back from'],
  [{ seed: 3, disk: false, rollback: true }, 'a leader that was rolled back won its term again'],
];

async function traceOf(seed: number, disk: boolean): Promise<readonly string[]> {
  const trace: string[] = [];
  await new Simulator({ seed, disk, onTrace: (line) => trace.push(line) }).run();
  return trace;
}

describe('simulator', () => {
  const disks = bySize({ gate: [true], long: [false, true] });

  it.each(disks)('gives the same run in any process, on disk: %s', async (disk) => {
    const first = await traceOf(7, disk);
    expect(first.length).toBeGreaterThan(100);
    expect(await traceOf(7, disk)).toEqual(first);
    const args = ['--seed', '7', '--disk', disk ? 'yes' : 'no'];
    expect(await traceOfProcess(program, args)).toEqual(first);
  });

  it('gives another run for another seed', async () => {
    expect(await traceOf(8, false)).not.toEqual(await traceOf(7, false));
  });

  it.each(regressions)('holds with %j (%s)', async (options) => {
    const report: SimulationReport = await new Simulator(options).run();
    expect(report.undecided).toBe(0);
  });

  it('tells when the healed cluster does not agree in time', async () => {
    await expect(new Simulator({ seed: 1, healMs: 0 }).run()).rejects.toThrow(/healed, but/);
  });
});
