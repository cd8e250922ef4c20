import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { readSettings, settingsFile } from '../../src/setup/cluster-settings.ts';

it('H13 the error for a damaged setup.json has the file and the next step', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'raftwall-settings-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const cluster = { name: 'edge', members: [{ id: 'fw1', address: '192.0.2.1:7650' }] };
  const text = JSON.stringify({ cluster, node: { id: 'fw1', dataDir }, peers: { insecure: true } });
  writeFileSync(settingsFile(dataDir), '');
  await expect(readSettings(parseConfig(text).config)).rejects.toThrow(/setup\.json .*Copy it/);
});
