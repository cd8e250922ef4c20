import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parseManyFlows } from '../../src/many-flows/options.ts';
import { type Comparison, comparisonText } from '../../src/report/comparison.ts';
import { type Figures, figuresText, reportFigures } from '../../src/report/figures.ts';
import { commitOf } from '../../src/report/machine.ts';
import { someMachine } from '../support/some-machine.ts';

const figures: Figures = {
  ...{ name: 'some', title: 'Something', machine: someMachine, notes: ['As it is.'] },
  rows: [
    { what: 'quick', unit: 's', values: [3, 1, 2], max: 2 },
    { what: 'slow', unit: 's', values: [9], max: 5 },
    { what: 'free', unit: 'MiB', values: [100] },
  ],
};

describe('figures of raftwall alone', () => {
  it('are told as median, least and most, with the goal', () => {
    const text = figuresText(figures);
    expect(text).toContain('| quick | s | 2.00 | 1.00 | 3.00 | 3 | <= 2.00 reached |');
    expect(text).toContain('| slow | s | 9.00 | 9.00 | 9.00 | 1 | <= 5.00 **not reached** |');
    expect(text).toContain('| free | MiB | 100 | 100 | 100 | 1 |  |');
  });

  it('reach a goal of none at all only in every run', () => {
    const rows = [{ what: 'lost', unit: 'flows', values: [0, 7, 0], max: 0 }];
    expect(figuresText({ ...figures, rows })).toContain('**not reached**');
  });

  it('name the command with its arguments, the program and the machine', () => {
    const text = figuresText(figures);
    expect(text).toContain('Written by `npm run bench -w bench -- some --runs 3`.');
    expect(text).toContain('262,144 buckets of conntrack, load before 0; commit abc1234+,');
  });

  describe('are kept', () => {
    let directory = '';
    beforeEach(() => {
      directory = mkdtempSync(join(tmpdir(), 'raftwall-figures-'));
    });
    afterEach(() => rmSync(directory, { recursive: true }));

    it('as text, as raw numbers and as a picture of what has a goal', () => {
      reportFigures(figures, directory);
      expect(readdirSync(directory).sort()).toEqual(['some.json', 'some.md', 'some.svg']);
      const raw = JSON.parse(readFileSync(join(directory, 'some.json'), 'utf8'));
      expect(raw.rows).toEqual(figures.rows);
      const picture = readFileSync(join(directory, 'some.svg'), 'utf8');
      expect(picture).toContain('>quick<');
      expect(picture).not.toContain('>free<');
    });

    it('with a picture of the values themselves where nothing has a goal', () => {
      const rows = [
        { what: 'first', unit: 'ns', values: [300] },
        { what: 'second', unit: 'ns', values: [2] },
        { what: 'other', unit: 'MiB', values: [100] },
      ];
      reportFigures({ ...figures, rows }, directory);
      const picture = readFileSync(join(directory, 'some.svg'), 'utf8');
      expect(picture).toMatch(/Something: ns<.*>first<.*>300<.*>second<.*>2\.00</s);
      expect(picture).not.toContain('>other<');
    });

    it('with a picture that has no share of a goal of none at all', () => {
      const rows = [...figures.rows, { what: 'lost', unit: 'flows', values: [0], max: 0 }];
      reportFigures({ ...figures, rows }, directory);
      expect(readFileSync(join(directory, 'some.svg'), 'utf8')).not.toContain('NaN');
    });
  });
});

describe('a comparison', () => {
  const comparison: Comparison = {
    ...{ name: 'some', title: 'Something', ours: 'we', theirs: 'they', notes: [] },
    machine: someMachine,
    rows: [
      { what: 'paired', unit: 'ms', ours: [1, 2, 3], theirs: [2, 4, 12], goal: '<= 0.6' },
      { what: 'alone', unit: 'ms', ours: [1, 2, 3], goal: '<= 1.5' },
    ],
  };

  it('has the median of the ratios, and values alone where there are no others', () => {
    const text = comparisonText(comparison);
    expect(text).toContain('| paired | ms | 2.00 | 4.00 | 0.50 | <= 0.6 reached |');
    expect(text).toContain('| alone | ms | 2.00 |  |  | <= 1.5 **not reached** |');
  });

  it('applies a goal with a unit to our value, and has no ratio to zero', () => {
    const rows = [
      { what: 'absolute', unit: 'ms', ours: [30], theirs: [1000], goal: '<= 20 ms' },
      { what: 'failed', unit: '%', ours: [0], theirs: [0] },
    ];
    const text = comparisonText({ ...comparison, rows });
    expect(text).toContain('| 0.03 | <= 20 ms **not reached** |');
    expect(text).toContain('| failed | % | 0.00 | 0.00 |  |  |');
  });
});

describe('the commit that was measured', () => {
  it('is unknown outside of a repository', () => {
    expect(commitOf('/')).toBeNull();
  });

  it('has a short name', () => {
    // A copy of the sources may have no repository.
    expect(commitOf(import.meta.dirname) ?? 'abc1234+').toMatch(/^[0-9a-f]{7,}\+?$/);
  });
});

describe('the options of the benchmarks with many flows', () => {
  it('have defaults', () => {
    expect(parseManyFlows('join', [])).toEqual({
      runs: 5,
      flows: 1_000_000,
      flowsPerSecond: 20_000,
    });
  });

  it('are numbers', () => {
    expect(parseManyFlows('join', ['--runs', '2', '--rate', '10'])).toMatchObject({
      runs: 2,
      flowsPerSecond: 10,
    });
    expect(() => parseManyFlows('join', ['--runs', 'two'])).toThrow('usage: npm run bench');
    expect(() => parseManyFlows('join', ['--flows', '0'])).toThrow('usage: npm run bench');
  });
});
