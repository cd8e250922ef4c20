import { expect, it } from 'vitest';
import { configReference, EXAMPLE_CONFIG } from '../../docgen/reference.ts';
import { parseConfig } from '../../src/config/config-file.ts';

it('the reference page is what the code generates', async () => {
  await expect(configReference()).toMatchFileSnapshot('../../../../docs/reference/config.md');
});

it('the example of the reference page is valid', () => {
  expect(parseConfig(EXAMPLE_CONFIG).config.vrrp?.groups[0]?.instance.name).toBe('G1');
});
