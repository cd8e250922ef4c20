import { expect, it } from 'vitest';
import { simulationOf } from '../../src/testing/seeds.ts';
import { firstHastySeed, firstRoutedSeed } from '../../src/testing/site-plan.ts';
import { search, seeds } from './search.ts';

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
