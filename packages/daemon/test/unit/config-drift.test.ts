import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { ConfigDrift } from '../../src/health/config/config-drift.ts';

const text = `cluster: { name: edge, members: [{ id: fw1, address: "10.77.0.1:7650" }] }
node: { id: fw1 }
peers: { insecure: true }
`;

it('names the keys that differ on disk, until the running configuration has them too', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-drift-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'raftwall.yaml');
  const drift = new ConfigDrift(file);
  const running = parseConfig(text).config;
  const after = async (written: string | null, config = running) => {
    if (written !== null) writeFileSync(file, written);
    await drift.check(config);
    return drift.text;
  };
  expect(await after(`# a comment\n${text}`)).toBeNull();
  const edited = `${text}log: { level: debug }\n`;
  expect(await after(edited)).toBe(`${file} differs from the running configuration in log.level`);
  expect(await after(null, parseConfig(edited).config)).toBeNull();
  expect(await after('cluster: [')).toMatch(/has errors, so raftwalld would not start again$/);
});
