import { availableParallelism } from 'node:os';
import { Swarm } from 'raft-ts/testing';
import { expect, it } from 'vitest';
import { matrixFaults, otherFaults } from '../../src/testing/faults.ts';
import { operations } from '../../src/testing/operations.ts';
import { rankFaults } from '../../src/testing/rank-faults.ts';
import { simulationOf } from '../../src/testing/seeds.ts';
import { Simulation } from '../../src/testing/simulation.ts';
import { firstHastySeed, firstRoutedSeed, firstSyncSeed } from '../../src/testing/site-plan.ts';

const seeds = process.env['RAFTWALL_TEST_LONG'] ? 30_000 : 2_000;

async function search(firstSeed: number, count: number) {
  const worker = new URL('../../dist/testing/sim-worker.js', import.meta.url);
  const options = { firstSeed, seeds: count, minutes: null, workers: availableParallelism() };
  const tally = await new Swarm(options, { worker }).run();
  expect(tally.failures, 'npm run simulate:cluster -- --seed N replays a seed').toEqual([]);
  expect(tally.seeds).toBe(count);
  return tally;
}

it(`no invariant breaks in ${seeds} seeds, which cover every fault`, {
  timeout: 1_500_000,
}, async () => {
  const tally = await search(1, seeds);
  const wanted = [
    ...Object.keys({ ...matrixFaults, ...otherFaults, ...rankFaults, ...operations }),
    ...['mode follow', 'mode lead', 'mode strict', 'two groups', 'witness'],
    ...['overlapping faults', 'snapshot installed', 'preemption'],
  ];
  expect(wanted.filter((name) => (tally.seedsWith[name] ?? 0) < 20)).toEqual([]);
});

it(`with sync, no committed connection is lost in ${seeds / 10} seeds`, async () => {
  const tally = await search(firstSyncSeed, seeds / 10);
  const wanted = [
    ...['reply held until the commit', 'reply released unprotected'],
    'established connection is half open',
  ];
  // The last one occurs in about one seed of a hundred.
  expect(wanted.filter((name) => (tally.seedsWith[name] ?? 0) < tally.seeds / 200)).toEqual([]);
});

it('a seed replays with the same trace', async () => {
  const traceOf = async (seed: number): Promise<string[]> => {
    const lines: string[] = [];
    await new Simulation(seed, (...line) => lines.push(line.join(' '))).run();
    return lines;
  };
  for (let seed = 1; seed <= 10; seed += 1) {
    const trace = await traceOf(seed);
    expect(trace.join('\n')).toMatch(/FAULT .* is over[\s\S]*has recovered/);
    expect(await traceOf(seed)).toEqual(trace);
  }
});

it.each([
  [4_878, 'a former MASTER does not preempt the cut-off firewall that has won a split brain'],
  [1_000_341, 'a thawed MASTER has a closed entry with the NAT port of a committed flow'],
  [1_001_222, "a snapshot brings a new MASTER the next connection of a closed entry's tuple"],
])('seed %i is clean: %s', async (seed) => {
  await expect(simulationOf(seed).run()).resolves.toHaveProperty('coverage');
});

it.each([
  [2_000_588, 'a dump of the active node shows an entry that a report has replaced'],
  [2_002_548, "a standby's dump shows a tuple's next use before its event"],
  [2_000_537, 'a standby sees a keepalive while the row has more time than the active kernel'],
  [2_001_662, "a tuple's next handshake begins after a standby's dump has shown it closed"],
  [2_002_536, "a standby's dump shows a close before its event"],
  [2_002_804, 'a claim meets the failed handshake of an earlier clash'],
  [2_002_974, "the delete of a tuple's earlier use comes after the claim of its port"],
  [2_001_991, 'a claimed port is held by a closed connection that is about to be deleted'],
  [2_000_950, 'the firewall that has seen only the SYN-ACK takes over before the commit'],
  [2_000_819, 'a new flow has taken the port of a closed row that has expired in its kernel'],
  [2_001_487, "the delete of a tuple's earlier use is committed while its claim is written"],
  [2_002_491, 'a deaf active node sees the handshake end, and its successor logs the claim'],
  [2_002_721, 'an early copy reaches the rival of a clash before the claim'],
  [3_001_749, "the copy of an earlier connection's claim is found when its row is deleted"],
])('routed seed %i is clean: %s', async (seed) => {
  await expect(simulationOf(seed).run()).resolves.toHaveProperty('coverage');
});

it(`with packets on any firewall, no invariant breaks in ${seeds / 10} seeds`, async () => {
  const { seedsWith } = await search(firstRoutedSeed, seeds / 10);
  const wanted = ['asymmetric paths', 'symmetric paths', 'no VRRP', 'mode follow', 'power-loss'];
  expect(Object.keys(seedsWith)).toEqual(expect.arrayContaining(wanted));
});

it(`with clients that reuse their ports within milliseconds, no invariant breaks in ${seeds / 20} seeds`, async () => {
  await search(firstHastySeed, seeds / 20);
});
