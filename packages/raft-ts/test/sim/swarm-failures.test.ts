import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { saveTraces } from '../../src/testing/failure-traces.ts';
import { Swarm } from '../../src/testing/swarm.ts';

const script = `
  import { serveSwarm } from '${new URL('../../dist/testing/internal.js', import.meta.url)}';
  serveSwarm(async ({ seed, scenario, onTrace }, tally) => {
    onTrace(scenario + ' ' + seed);
    if (seed % 30 === 0) throw new Error('broken');
    tally.seeds++;
  });
`;
const worker = new URL(`data:text/javascript,${encodeURIComponent(script)}`);
const options = { firstSeed: 1, seeds: 100, minutes: null, workers: 1, scenario: 'small' };

it('a swarm stops at the first failure by default', async () => {
  const tally = await new Swarm(options, { worker }).run();
  expect(tally).toMatchObject({ seeds: 29, failures: [{ seed: 30 }] });
});

it('a search lists all failing seeds, and keeps the trace of each', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raft-ts-traces-'));
  vi.stubEnv('RAFTWALL_TEST_REPORTS', directory);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  const tally = await new Swarm({ ...options, failuresMax: 100 }, { worker }).run();
  expect(tally).toMatchObject({ seeds: 97, failures: [{ seed: 30 }, { seed: 60 }, { seed: 90 }] });
  const file = join(directory, 'traces', 'small-60.txt');
  expect(saveTraces('small', tally.failures)[1]).toContain(file);
  expect(readFileSync(file, 'utf8')).toBe('small 60\nError: broken\n');
});
