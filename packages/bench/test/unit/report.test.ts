import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Row } from '../../src/benchmark.ts';
import { benchmarks } from '../../src/benchmarks/all.ts';
import { lone } from '../../src/benchmarks/lone.ts';
import { packets } from '../../src/benchmarks/packets.ts';
import { rate } from '../../src/benchmarks/rate.ts';
import { withHeadlines } from '../../src/report/headline.ts';
import { commitOf } from '../../src/report/machine.ts';
import { pageOf, tableOf } from '../../src/report/page.ts';
import { benchmarksDirectory, readResults, recordResults } from '../../src/report/results.ts';
import { someMachine } from '../support/some-machine.ts';

function lineOf(row: Partial<Row>, ours: number[], theirs: number[]): string {
  const samples = { raftwall: ours.map((x) => ({ x })), conntrackd: theirs.map((x) => ({ x })) };
  return tableOf({ ...rate, rows: [{ key: 'x', title: 'x', ...row }] }, samples).split('\n')[2]!;
}

function someCheckout(): { directory: string; readme: string } {
  const root = mkdtempSync(join(tmpdir(), 'raftwall-bench-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [directory, readme] = [join(root, 'docs/benchmarks'), join(root, 'README.md')];
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'results.json'), '{}');
  writeFileSync(readme, 'before\n<!-- figures -->\nstale\n<!-- /figures -->\nafter\n');
  return { directory, readme };
}

describe('a row', () => {
  it('has the medians, and our range', () => {
    expect(lineOf({}, [1, 2, 9], [1, 8, 10])).toBe('| x | 2 (1 to 9) | 8 |  |');
  });

  it("has the release's median, and the median ratio of the pairs", () => {
    const samples = {
      raftwall: [{ interval: 1 }, { interval: 2 }, { interval: 9 }],
      release: [{ interval: 2 }, { interval: 8 }, { interval: 10 }],
    };
    const table = tableOf(lone, samples, '0.4.0');
    expect(table).toContain('| raftwall | 0.4.0 | ratio |');
    expect(table).toContain('| 2 (1 to 9) | 8 | 0.5 |');
  });

  it('has the ratio of its own side', () => {
    const [raftwall, gather, release] = [8, 6, 10].map((us) => [{ 'active@500': us }]);
    const table = tableOf(packets, { raftwall, gather, release }, '0.4.0');
    expect(table).toContain('| 8 |  |  | 10 | 0.8 |');
    expect(table).toMatch(/gatherMs.*\| 6 \| {2}\| {2}\| 10 \| 0.6 \|/);
  });

  it('shows that it lacks its figures', () => {
    expect(lineOf({ isTotal: true }, [], [])).toBe('| x | not measured |  |  |');
  });

  it('shows a single run in its total or its mean', () => {
    expect(lineOf({ isTotal: true }, [0, 3, 0], [0])).toBe('| x | 3 | 0 |  |');
    expect(lineOf({ isMean: true }, [0, 3, 0], [])).toBe('| x | 1 (0 to 3) |  |  |');
  });
});

describe('the performance page', () => {
  it('is up to date: npm run bench -w bench -- page', () => {
    expect(readFileSync(join(benchmarksDirectory, 'README.md'), 'utf8')).toBe(
      pageOf(benchmarks, readResults()),
    );
  });

  it("keeps the other benchmarks' results", () => {
    const { directory } = someCheckout();
    const old = { machine: someMachine, runs: 5, seconds: 90, samples: {} };
    writeFileSync(join(directory, 'results.json'), JSON.stringify({ rate: old, mix: old }));
    recordResults(benchmarks, { rate: { ...old, runs: 3 } }, directory);
    expect(readResults(directory)).toMatchObject({ rate: { runs: 3 }, mix: { runs: 5 } });
    expect(readFileSync(join(directory, 'README.md'), 'utf8')).toMatch(
      /All runs took 3 minutes.*Runs: 3\./s,
    );
  });

  it('has no commit outside a repository', () => {
    expect(commitOf('/')).toBeNull();
  });
});

describe("the README's figures", () => {
  it('are up to date: npm run bench -w bench -- page', () => {
    const readme = readFileSync(join(benchmarksDirectory, '../../README.md'), 'utf8');
    expect(readme).toBe(withHeadlines(readme, benchmarks, readResults()));
    for (const row of [
      'Pause',
      'Replication delay',
      'CPU at 5,000',
      'Highest rate',
      'CPU at rest',
      'Memory at rest',
      'Memory with',
    ])
      expect(readme).toContain(`| [${row}`);
  });

  it('have the cost at rest and the highest rate, for both modes of conntrackd', () => {
    const [raftwall, conntrackd, cache] = [1, 2, 3].map((it) => [
      { totalActive: it, activeMiB: it, warm: it },
    ]);
    const result = { machine: someMachine, runs: 1, samples: { raftwall, conntrackd, cache } };
    const text = withHeadlines('<!-- figures -->\n<!-- /figures -->', benchmarks, {
      idle: result,
      rate: result,
    });
    expect(text.match(/\) \| .*/g)).toEqual(Array(3).fill(') | 1 | 2 | 3 |'));
  });

  it('begin with capacity and recovery once those are measured, and keep the other rows', () => {
    const runs = [{ short: 1, long: 2, all: 3, p99: 4 }];
    const result = { machine: someMachine, runs: 1, samples: { raftwall: runs, cache: runs } };
    const results = { ...readResults(), capacity: result, recovery: result };
    const text = withHeadlines('<!-- figures -->\n<!-- /figures -->', benchmarks, results);
    expect(text.match(/#.*/g)!.slice(0, 3)).toEqual([
      '#capacity-with-a-third-of-a-core) | 1 | not measured | 1 |',
      '#capacity-with-a-third-of-a-core) | 2 | not measured | 2 |',
      '#recovery-after-a-crash) | 3 | not measured | 3 |',
    ]);
    expect(text).toContain('| [Memory at rest');
    expect(pageOf(benchmarks, results)).toContain('| connections of 80 ms, a second | 1 |  | 1 |');
  });

  it('follow a recorded run, and the other text stays', () => {
    const { directory, readme } = someCheckout();
    const samples = {
      raftwall: [{ pause: 9 }, { pause: 1 }, { pause: 4 }],
      conntrackd: [{ pause: 0 }],
    };
    recordResults(benchmarks, { pause: { machine: someMachine, runs: 3, samples } }, directory);
    const text = readFileSync(readme, 'utf8');
    expect(text).toMatch(/^before\n.*failover\) \| 4 \| 0 \|.*\nafter\n$/s);
    expect(text).not.toContain('stale');
  });

  it('need their markers', () => {
    expect(() => withHeadlines('# raftwall', benchmarks, {})).toThrow('<!-- figures -->');
  });
});
