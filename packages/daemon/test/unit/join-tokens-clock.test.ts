import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { JoinTokens } from '../../src/enrollment/join-tokens.ts';
import { DAY_MS } from '../../src/setup/certificates.ts';

it('H12 a clock that is ahead neither deletes a join token nor extends one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-tokens-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const tokens = new JoinTokens(join(directory, 'tokens'));
  await tokens.add('before', Date.now() + DAY_MS);
  vi.setSystemTime(Date.now() + 400 * DAY_MS);
  await tokens.add('meanwhile', Date.now() + DAY_MS);
  vi.useRealTimers();
  expect(await tokens.problemOf('before')).toBeNull();
  expect(await tokens.problemOf('meanwhile')).toMatch(/clock was set back/);
});
