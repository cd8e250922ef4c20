import { problem } from '@raftwall/replicator';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ComparisonResult } from '../../src/health/compare/comparison-result.ts';

it('a member that is slow to apply the cluster settings is no alarm for a minute, and has no result', () => {
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  const found = [problem('settings-differ', null, 'They differ.')];
  const profiles = new Map(['fw1', 'fw2'].map((id) => [id, {}]));
  const result = new ComparisonResult();
  const resultAt = (ms) => {
    now.mockReturnValue(ms);
    result.update(found, profiles, false);
    return { problems: result.problems, members: result.members };
  };
  resultAt(0);
  expect(resultAt(10_000)).toEqual({ problems: [], members: [] });
  expect(resultAt(61_000).problems).toEqual(found);
});
