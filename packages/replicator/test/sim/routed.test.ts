import { expect, it } from 'vitest';
import { firstHastySeed, firstRoutedSeed, lastTenth } from '../../sim/site-plan.ts';
import { search, seeds } from './search.ts';

it(`with packets on any firewall, no invariant breaks in ${seeds / 10} seeds`, async () => {
  const { seedsWith } = await search(firstRoutedSeed, seeds / 10);
  const wanted = ['asymmetric paths', 'symmetric paths', 'no VRRP', 'mode follow', 'power-loss'];
  expect(Object.keys(seedsWith)).toEqual(expect.arrayContaining(wanted));
});

it(`with clients that reuse their ports within milliseconds, no invariant breaks in ${seeds / 20} seeds`, async () => {
  await search(firstHastySeed, seeds / 20);
});

it(`with steering, no invariant breaks in ${seeds / 20} seeds`, async () => {
  const { seedsWith } = await search(firstRoutedSeed + lastTenth, seeds / 25);
  const wanted = [
    'overlapping faults',
    'cut-data-link',
    'reloaded-ruleset',
    'lost-quorum',
    'drain',
  ];
  expect(Object.keys(seedsWith)).toEqual(expect.arrayContaining(wanted));
  await search(firstHastySeed + lastTenth, seeds / 100);
});
