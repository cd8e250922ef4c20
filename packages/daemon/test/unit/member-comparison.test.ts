import { afterEach, expect, it, vi } from 'vitest';
import { parseConfig } from '../../src/config/index.ts';
import { MemberComparison } from '../../src/health/compare/member-comparison.ts';
import { emptyProfile } from '../../src/health/compare/profile.ts';

const { config } = parseConfig(`
cluster: { name: edge, members: [{ id: w, address: "10.77.0.1:7650" }] }
node: { id: w }
peers: { insecure: true }
`);

afterEach(() => vi.useRealTimers());

it('a difference ends as soon as the rules are equal, although a reload goes on', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const peers = { fw1: { tables: { 'inet fw': 'a' } }, fw2: { tables: {} } };
  let own = (_name: string) => '';
  const fetch = async (id: string, name: string) => {
    if (name !== 'profile') return null;
    const profile = { ...emptyProfile, ...JSON.parse(own(name)).profile, ...peers[id] };
    return JSON.stringify({ profile, digest: id, wallClockMs: Date.now() });
  };
  const comparison = new MemberComparison({
    member: {
      parts: {},
      dependencies: { state: { members: () => [], steering: { members: [] } } },
    },
    documents: {
      fetch,
      serve: (serve) => {
        own = serve;
      },
    },
    host: null,
    revision: () => 0,
    config: () => config,
  });
  const codes = async () => {
    vi.advanceTimersByTime(100);
    await comparison.compareNow();
    return comparison.problems.map(({ code }) => code);
  };
  comparison.onStatus(
    { node: 'w', active: 'fw1', members: [{ id: 'fw1' }, { id: 'fw2' }] },
    String,
  );
  await codes();
  expect(await codes()).toContain('rules-differ');
  expect(comparison.problems[0].message).toContain('The table is empty on fw2.');
  peers.fw2.isChanging = true;
  expect(await codes()).toContain('rules-differ');
  peers.fw2.tables = peers.fw1.tables;
  expect(await codes()).not.toContain('rules-differ');
});
