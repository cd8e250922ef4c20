import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseConfig } from '@raftwall/daemon/config';
import { expect, it, onTestFinished } from 'vitest';
import { applyChange } from '../../src/trial/member.ts';

const live = `cluster: { name: edge, members: [ { id: 01, address: 10.77.0.1 } ] }
peers:
  insecure: true
node:
  id: 01
`;
const trial = `${live}kernel:\n  apply: false # until Friday\n`;

function edited(bytes, apply, ports = []) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-trial-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const configFile = join(directory, 'raftwall.yaml');
  writeFileSync(configFile, bytes);
  const { config } = parseConfig(apply ? trial : live);
  return applyChange({ config, machine: { configFile } }, apply, ports).after.toString();
}

it.each([
  ['plain', trial],
  ['with CR', trial.replaceAll('\n', '\r')],
  ['with no-break spaces', trial.replaceAll('  ', '\u00a0\u00a0')],
  ['in UTF-16', Buffer.from(`\ufeff${trial}`, 'utf16le')],
])('going live changes only kernel.apply in a file that is %s', (_, bytes) => {
  expect(edited(bytes, true)).toBe(trial.replace('false', 'true'));
});

it.each(['', 'kernel:\n', 'kernel: ~\n'])('a missing section is added after %j', (end) => {
  expect(parseConfig(edited(live + end, false, [3780])).config).toMatchObject({
    kernel: { apply: false },
    node: { id: '01', blockConntrackdPorts: [3780] },
  });
});
