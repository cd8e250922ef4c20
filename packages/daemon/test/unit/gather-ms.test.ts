import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/index.ts';
import { kernelOptions } from '../../src/part-options.ts';
import { sharedSections } from '../../src/setup/cluster-settings.ts';

const configWith = (capture) =>
  parseConfig(`cluster: { name: edge, members: [{ id: fw1, address: "10.77.0.1:7650" }] }
node: { id: fw1, dataDir: /var/lib/raftwall }
peers: { insecure: true }
capture: { ${capture} }`).config;

it.each([
  ['', 3],
  ['gatherMs: 10', 10],
])('with "%s", events are read every %i ms', (capture, ms) => {
  expect(kernelOptions(configWith(capture)).pace).toEqual({ paceMsMin: ms, paceMsMax: ms });
});

it('a value beyond the limit is an error that names the key', () => {
  expect(() => configWith('gatherMs: 101')).toThrow(
    /capture.gatherMs: is 101; allowed: .*1 to 100/,
  );
});

it('a firewall that joins does not get the value', () => {
  expect(sharedSections(configWith('gatherMs: 10')).capture).not.toHaveProperty('gatherMs');
});
