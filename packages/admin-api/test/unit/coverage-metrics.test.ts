import { expect, it } from 'vitest';
import { FakeNode, sampleCoverage, sampleStatus } from '../fixtures/fake-node.ts';
import { wholeRegistry } from '../fixtures/whole-registry.ts';

async function samplesOf(coverage: ReturnType<typeof sampleCoverage> | null): Promise<string[]> {
  const node = new FakeNode();
  node.current = sampleStatus({ coverage });
  const text = await wholeRegistry(node).registry.metrics();
  return text.match(/^raftwall_(coverage_ratio|forwarded_flows|unreplicated_flows)\b.*/gm) ?? [];
}

it('coverage has a ratio and a count for each reason', async () => {
  expect(await samplesOf(sampleCoverage())).toEqual(
    expect.arrayContaining([
      'raftwall_coverage_ratio 0.75',
      'raftwall_forwarded_flows 40',
      'raftwall_unreplicated_flows{reason="nat-to-firewall"} 10',
      'raftwall_unreplicated_flows{reason="protocol"} 0',
    ]),
  );
});

it('unknown coverage has no samples, so that no alert takes it for 0', async () => {
  expect(await samplesOf(null)).toEqual([]);
});
