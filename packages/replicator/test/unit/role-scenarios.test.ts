import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runScenario } from '../support/scenario.ts';

const folder = join(import.meta.dirname, '..', 'golden');

// `vitest -u` writes the output of the current code into the scripts.
it.each(readdirSync(folder))('%s', async (name) => {
  const file = join(folder, name);
  await expect(await runScenario(readFileSync(file, 'utf8'))).toMatchFileSnapshot(file);
});
