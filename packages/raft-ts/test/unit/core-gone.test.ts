import { describe, expect, it } from 'vitest';
import { initialConfig } from '../../src/core/config.ts';
import { CoreBench } from './core-bench.ts';

const pair = { members: ['a', 'b'], log: [1, 3] };

function expectRefused(bench: CoreBench, id: string): void {
  const { term } = bench.core.state;
  expect(bench.core.declareGone(id)).toMatchObject({ reason: 'invalid' });
  expect(bench.core.state).toMatchObject({ role: 'follower', term });
}

describe('a member that is declared gone', () => {
  it('leaves the other of its pair as the leader of a new generation', () => {
    const bench = new CoreBench(pair);
    const { generation } = bench.core.state.config;
    expect(bench.core.declareGone('b')).toMatchObject({ index: 3, term: 4 });
    bench.settle();
    expect(bench.log).toEqual([1, 3, 4, 5]);
    expect(bench.core.state).toMatchObject({ role: 'leader', commit: 4 });
    expect(bench.core.state.config.voters).toEqual(['a']);
    expect(bench.core.state.config.generation).toBe(generation + 1);
  });

  it('must be the only other voter', () => {
    expectRefused(new CoreBench(), 'b');
    expectRefused(new CoreBench(pair), 'c');
    expectRefused(new CoreBench(pair), 'a');
  });

  it('cannot be removed by a learner', () => {
    const config = { ...initialConfig({ a: 'a', b: 'b' }), voters: ['b'], learners: ['a'] };
    expectRefused(new CoreBench({ config }), 'b');
  });

  it('cannot be removed by a member that has lost its state', () => {
    expectRefused(new CoreBench({ ...pair, compacted: 2 }), 'b');
  });
});
