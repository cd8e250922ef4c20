import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { sharedSections, withRanksOf } from '../../src/setup/cluster-settings.ts';

it('a join gets the priority that a member has now, after an edit by hand', () => {
  const ranks = ['fw1', 'fw2', 'gone'].map((id) => ({ id, before: 150, ready: 224 }));
  const members = new Map([
    ['fw1', null],
    ['fw2', null],
  ]);
  const { bands } = withRanksOf({ bands: [{ ranks }] }, members, (id) => ({ fw1: 204 })[id]);
  expect(bands[0].ranks).toEqual([{ id: 'fw1', before: 130, ready: 204 }, ranks[1]]);
});

it.each([
  ['move', {}],
  ['report', { pathChecks: 'report' }],
  ['off', { pathChecks: 'off' }],
])('a join gets pathChecks %s unless it is the default', (mode, sent) => {
  const { config } = parseConfig(`
cluster: { name: a, members: [{ id: a, address: 127.0.0.1 }], pathChecks: ${mode} }
node: { id: a }
peers: { insecure: true }`);
  const known = { name: 'a', timing: 'default', virtualAddresses: [] };
  expect(sharedSections(config).cluster).toStrictEqual({ ...known, ...sent });
});
