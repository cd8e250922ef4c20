import { expect, it } from 'vitest';
import { metricsReference } from '../../docgen/metrics-reference.ts';
import { registeredMetrics } from '../fixtures/whole-registry.ts';

it('the reference page is what the code generates', async () => {
  const page = metricsReference(registeredMetrics());
  await expect(page).toMatchFileSnapshot('../../../../docs/reference/metrics.md');
});
