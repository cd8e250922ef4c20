import { describe, expect, it } from 'vitest';
import { encodeConfig, initialConfig } from '../../src/core/config.ts';
import { EntryType } from '../../src/core/types.ts';
import { appendOf, CoreBench, ofKind } from './core-bench.ts';
import { beatAckOf, refusalOf } from './core-messages.ts';

const first = initialConfig({ a: 'a', b: 'b', c: 'c' });
const recovered = { ...first, generation: 1 };
const startOf = (bench: CoreBench) => bench.core.state.generationStart;

describe('the start of a generation', () => {
  it('is the entry that raises it, and not a later membership change', () => {
    const bench = new CoreBench({ log: [1] });
    const starts = [first, recovered, recovered].map((config, at) => {
      const index = 2 + at;
      const entry = { index, term: 1, type: EntryType.config, data: encodeConfig(config) };
      bench.step({ ...appendOf('b', 1, [index - 1, 1], []), entries: [entry] });
      return startOf(bench);
    });
    expect(starts).toEqual([0, 3, 3]);
  });

  it('is found after a restart, also if a membership change follows at once', () => {
    const configs = new Map([2, 3].map((index) => [index, recovered]));
    expect(startOf(new CoreBench({ log: [1, 2, 2], configs }))).toBe(2);
  });

  it('is 0 in the first generation, and if the log begins after the recovery', () => {
    expect(startOf(new CoreBench({ log: [1, 2], configs: new Map([[2, first]]) }))).toBe(0);
    expect(startOf(new CoreBench({ log: [1, 2], config: recovered }))).toBe(0);
  });

  it('may be the last entry of a request', () => {
    const setup = { log: [1, 2], configs: new Map([[2, recovered]]) };
    const bench = new CoreBench({ ...setup, options: { appendBytesMax: 1 } }).lead('b');
    bench.step(beatAckOf('c', 3));
    const sent = ofKind(bench.step(refusalOf('c', 3, 2, [1, 1])), 'append');
    expect(sent).toMatchObject([{ to: 'c', prevIndex: 1, entries: [{ index: 2 }] }]);
    expect(bench.due).toEqual([]);
  });
});

it('a configuration that was applied last keeps the index of its entry after a restart', () => {
  const configs = new Map([1, 3].map((index) => [index, first]));
  const bench = new CoreBench({ log: [1, 1, 1], configs, applied: 3, isConfigApplied: true });
  expect(bench.core.state.configs.currentIndex).toBe(3);
});
