import { expect, it } from 'vitest';
import { judge, judgeInPairs } from '../../src/regression/judgement.ts';

const baseline = { tolerance: 0.25, ratios: { encode: 4, decode: 8 } };

it('a ratio that has grown beyond the tolerance is a regression, within it is level', () => {
  const outcomes = (decode: number) =>
    judge(baseline, { encode: 4, decode }).map(({ outcome }) => outcome);
  expect(outcomes(10.1)).toEqual(['level', 'regressed']);
  expect(outcomes(9.9)).toEqual(['level', 'level']);
  expect(outcomes(6.5)).toEqual(['level', 'level']);
  expect(outcomes(6.3)).toEqual(['level', 'better']);
});

it('what the baseline does not know is new, what is not measured any more is an error', () => {
  expect(judge(baseline, { encode: 4, decode: 8, walk: 1 })[2]).toEqual({
    ...{ name: 'walk', baseline: null, measured: 1, outcome: 'new' },
  });
  expect(() => judge(baseline, { encode: 4 })).toThrow('not measured any more: decode');
});

it.each([
  ['of the baseline hide no regression', [17, 17, 10, 10, 10], [15, 15, 15, 15, 15], 'regressed'],
  ['of the program are no regression', [10, 10, 10, 10, 10], [17, 17, 10, 10, 10], 'level'],
])('slow runs %s, whatever the committed ratio', async (_, before, now, outcome) => {
  const verdicts = await judgeInPairs({ ...baseline, ratios: { encode: 4 } }, ['encode'], {
    before: async () => before.shift()!,
    now: async () => now.shift()!,
    onBegin: () => undefined,
  });
  expect(verdicts).toMatchObject([{ baseline: 10, outcome }]);
});
