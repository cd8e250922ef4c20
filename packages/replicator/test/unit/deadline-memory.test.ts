import { FlowKeyProbe } from '@raftwall/flow-table';
import { describe, expect, it } from 'vitest';
import { DeadlineMemory } from '../../src/replication/resync/deadline-memory.ts';
import { flowOf } from '../support/flows.ts';

const probe = new FlowKeyProbe().set(flowOf({ sport: 1000 }));

/** What dumps at these times say, which show how many seconds are left. */
function dumps(shown: readonly (readonly [atSeconds: number, leftSeconds: number])[]): boolean[] {
  const memory = new DeadlineMemory(16);
  return shown.map(([at, left]) => memory.hasMoved(probe, at * 1000, left));
}

describe('K4 admission: deadlines of flows that nobody answers', () => {
  it('K4: one that was seen once has not moved', () => {
    expect(dumps([[0, 30]])).toEqual([false]);
  });

  it('K4: one that stands still ends as it was going to', () => {
    const shown = [0, 2, 4, 6, 28].map((at) => [at, 30 - at] as const);
    expect(dumps(shown)).not.toContain(true);
  });

  it('K4: rounding is no packet', () => {
    expect(
      dumps([
        [0, 30],
        [2, 29],
        [4, 28],
        [6, 26],
      ]),
    ).not.toContain(true);
  });

  it('K4: a later packet moves it, be it long after the one before', () => {
    expect(
      dumps([
        [0, 30],
        [10, 29],
      ]),
    ).toEqual([false, true]);
  });

  it('K4: a packet a second moves it, however often it is looked at', () => {
    const shown = [0, 2, 4, 6].map((at) => [at, 6] as const);
    expect(dumps(shown)).toEqual([false, false, true, false]);
    const often = [0, 0.5, 1, 1.5, 2, 2.5, 3].map((at) => [at, 6] as const);
    expect(dumps(often).lastIndexOf(true)).toBe(6);
  });

  it('K4: one that had ended before was another flow', () => {
    expect(
      dumps([
        [0, 30],
        [31, 30],
      ]),
    ).toEqual([false, false]);
  });
});
