import { createDaemonProgram } from '@raftwall/daemon';
import { expect, it } from 'vitest';
import { manPages } from '../../docgen/man/pages.ts';
import { cliReference } from '../../docgen/reference.ts';

const manuals = Object.entries(manPages(createDaemonProgram()));

it('the reference page is what the code generates', async () => {
  await expect(cliReference()).toMatchFileSnapshot('../../../../docs/reference/cli.md');
});

it.each(manuals)('the manual page %s is what the code generates', async (name, text) => {
  await expect(text).toMatchFileSnapshot(`../../../../docs/man/${name}`);
});
