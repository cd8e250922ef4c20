import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Tokens } from '@raftwall/admin-api';
import { afterAll, expect, it } from 'vitest';
import { readTokensText } from '../../src/config/named-files.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwall-tokens-'));
const line = `prometheus reader sha256:${createHash('sha256').update('secret').digest('hex')}`;
afterAll(() => rmSync(directory, { recursive: true }));

it.each([
  ['CR as line end', `# tokens\r${line}\r`],
  ['UTF-16', Buffer.from(`\ufeff# tokens\r\n${line}\r\n`, 'utf16le')],
  ['a comment after the hash', `${line}  # since March\r\n`],
  ["sha256sum's dash", `${line}  -\n`],
  ['a capital in the role', line.replace('reader', 'Reader')],
])('a tokens file with %s', async (_name, content) => {
  const file = join(directory, 'tokens');
  writeFileSync(file, content);
  const tokens = new Tokens(await readTokensText(file));
  expect(tokens.find('Bearer secret')).toMatchObject({ name: 'prometheus', role: 'reader' });
});
