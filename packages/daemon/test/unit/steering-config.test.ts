import { expect, it } from 'vitest';
import { EXAMPLE_CONFIG } from '../../docgen/reference.ts';
import { parseConfig } from '../../src/config/index.ts';
import { replicationOptions } from '../../src/part-options.ts';

const read = (section: string) =>
  parseConfig(`${EXAMPLE_CONFIG}steering: ${section}`, 'raftwall.yaml');

it('reads interfaces without brackets, and as `ip link` prints them', () => {
  const { steering } = read('{ outside: eth0, inside: "eth1 , bond0.10@bond0" }').config;
  expect(steering).toEqual({ outside: ['eth0'], inside: ['eth1', 'bond0.10'] });
});

it.each([
  ['{ outside: [eth0] }', /steering\.inside.*missing/],
  ['{ outside: [eth0], inside: [eth1, eth0] }', /steering\.inside\[1\].*listed twice/],
  [`{ outside: ['a" drop'], inside: [eth1] }`, /steering\.outside.*an interface name/],
])('refuses %s', (section, error) => {
  expect(() => read(section)).toThrow(error);
});

it('replicates delayed flows at once, and warns of that', () => {
  const { config, warnings } = read('{ outside: a, inside: b }\nreplication: { default: delayed }');
  expect([replicationOptions(config).default, String(warnings)]).toEqual([
    'async',
    expect.stringContaining('acts as async'),
  ]);
});
