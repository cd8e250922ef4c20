import { expect, it } from 'vitest';
import { parseConfig } from '../../../daemon/src/config/config-file.ts';
import { parseSettingsFile } from '../../../daemon/src/config/settings-file.ts';
import { endedProtections } from '../../src/ended-protections.ts';

const { config } = parseConfig(`cluster: { name: edge, members: [{ id: fw1, address: 10.77.0.1 }] }
node: { id: fw1 }
peers: { insecure: true }`);
const [ssh, dns] = ['{ match: { ports: 22 }, mode: sync }', '{ match: { ports: 53 }, mode: none }'];

it.each([
  ['sets', '[{ ipset: a }, { nft: inet t s }]', '[{ ipset: a }]', 'set inet t s will no longer'],
  ['sets', '[{ ipset: a }]', '[]', 'set a will no longer'],
  ['steering', '{ outside: eth0, inside: [a, b] }', '{ outside: eth0, inside: a }', 'ends on b'],
  ['cluster.virtualAddresses', '[10.0.0.1, 10.0.0.2]', '[10.0.0.1/24]', '10.0.0.2 will no longer'],
  ['capture.filter', '{ protocols: all }', '{ protocols: tcp }', 'protocols may leave out'],
  ['capture.filter', '{}', '{ zones: 1 }', 'zones may leave out'],
  ['capture.filter', '{}', '{ ignoreEndpoints: 10.0.0.0/8 }', 'ignoreEndpoints may leave out'],
  ['replication', '{ default: sync }', '{}', 'weaker'],
  ['replication', `{ rules: [${dns}, ${ssh}] }`, `{ rules: [${dns}] }`, 'weaker'],
  ['replication', `{ rules: [${ssh}] }`, `{ rules: [${ssh}, ${dns}] }`, 'weaker'],
])('%s from %s to %s ends a protection, and the way back does not', (section, more, less, text) => {
  const ended = (...texts) => {
    const [before, after] = texts.map(
      (it) => parseSettingsFile(`${section}: ${it}`, config).sections[section],
    );
    return endedProtections({ differences: [{ section, members: [], before, after }] });
  };
  expect(ended(more, less)).toEqual([expect.stringContaining(text)]);
  expect(ended(less, more)).toEqual([]);
});
