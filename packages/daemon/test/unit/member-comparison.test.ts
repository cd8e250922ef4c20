import { afterEach, expect, it, vi } from 'vitest';
import { parseConfig } from '../../src/config/index.ts';
import { MemberComparison } from '../../src/health/compare/member-comparison.ts';
import { commonMethod } from '../../src/health/compare/method.ts';
import { OwnProfile } from '../../src/health/compare/own-profile.ts';
import { emptyProfile, type Profile } from '../../src/health/compare/profile.ts';

const { config } = parseConfig(`
cluster: { name: edge, members: [{ id: w, address: "10.77.0.1:7650" }] }
node: { id: w }
peers: { insecure: true }
`);

afterEach(() => vi.useRealTimers());

/** A witness compares these firewalls. One that is null sends no profile. @returns the way to compare again */
async function witnessOf(peers: Record<string, Partial<Profile> | null>) {
  vi.useFakeTimers({ toFake: ['performance', 'Date'] });
  const handlers = new Map();
  const ask = async (id: string, { name, answer }) => {
    if (name !== 'profile' || peers[id] === null) return null;
    const profile = { ...emptyProfile, ...handlers.get(name)()?.profile, ...peers[id] };
    return answer.decode(answer.encode({ profile, digest: id, wallClockMs: Date.now() }));
  };
  const comparison = new MemberComparison({
    member: {
      parts: { calls: { ask, serve: ({ name }, handler) => handlers.set(name, handler) } },
      dependencies: { state: { members: () => [], steering: { members: [] } } },
    },
    host: null,
    revision: () => 0,
    config: () => config,
  });
  const compare = async (afterMs = 100) => {
    vi.advanceTimersByTime(afterMs);
    await comparison.compareNow();
    return comparison.problems;
  };
  const members = Object.keys(peers).map((id) => ({ id, reachable: true }));
  comparison.onStatus({ node: 'w', active: 'fw1', members }, (id) => id);
  await compare();
  return Object.assign(compare, { comparison });
}

const tables = { 'iptables nat': 'a' };
const pending = { code: 'comparison-incomplete', reason: 'pending' };

it('a difference ends as soon as the rules are equal, although a reload goes on', async () => {
  const peers = { fw1: { tables }, fw2: { tables: {}, isChanging: false } };
  const compare = await witnessOf(peers);
  const difference = {
    code: 'rules-differ',
    reason: 'nat',
    peers: ['fw1', 'fw2'],
    sides: [['fw1'], ['fw2']],
    message: expect.stringContaining('The table is empty on fw2.'),
  };
  expect(await compare()).toMatchObject([difference]);
  peers.fw2.isChanging = true;
  expect(await compare()).toMatchObject([difference]);
  peers.fw2.tables = tables;
  expect(await compare()).toEqual([]);
});

it('a planned move waits for a change that may have removed a difference', async () => {
  const peers = { fw1: { tables }, fw2: { tables: {}, isChanging: false } };
  const compare = await witnessOf(peers);
  const hasCompared = () => compare().then(() => compare.comparison.hasCompared('fw2'));
  expect(await hasCompared()).toBe(true);
  peers.fw2.isChanging = true;
  expect(await hasCompared()).toBe(false);
  peers.fw2.tables = tables;
  expect(await hasCompared()).toBe(true);
});

it('a difference during a reload is pending at once, and an error if it lasts', async () => {
  const peers = { fw1: { tables }, fw2: { tables, isChanging: true } };
  const compare = await witnessOf(peers);
  expect(await compare()).toEqual([]);
  peers.fw1.tables = { 'iptables nat': 'b' };
  expect(await compare()).toMatchObject([pending, pending]);
  peers.fw2.tables = { 'iptables nat': 'c' };
  expect(await compare(6_000)).toMatchObject([{ code: 'rules-differ' }]);
});

it('a firewall that is slow to list a change is pending for up to a minute', async () => {
  const compare = await witnessOf({ fw1: { tables }, fw2: { tables: {}, isChanging: true } });
  await compare();
  expect(await compare(30_000)).toMatchObject([pending, pending]);
  expect(await compare(30_000)).toMatchObject([{ code: 'rules-differ' }]);
});

it('a firewall is pending until it has listed its rules', async () => {
  const peers: Record<string, Partial<Profile>> = { fw1: { tables }, fw2: { isListing: true } };
  const compare = await witnessOf(peers);
  expect(await compare()).toMatchObject([pending, pending]);
  expect(await compare(60_000)).toMatchObject([{ ...pending, member: 'fw2' }]);
  peers['fw2'] = { tables };
  expect(await compare()).toEqual([]);
});

it('a profile that is not sent is a fact at once, unless it is known', async () => {
  const peers: Record<string, Partial<Profile> | null> = { fw1: { tables }, fw2: null };
  const compare = await witnessOf(peers);
  peers['fw1'] = null;
  expect(await compare()).toMatchObject([{ member: 'fw2', reason: 'not-sent' }]);
});

it('a profile has the method and the basis that release 0.6.0 expects', async () => {
  const own = new OwnProfile(null);
  const method = commonMethod([{ methodMax: 3 }, { methodMax: 2 }]);
  const intended = { addresses: [], names: ['w'], revision: 0, sets: [], ignore: [], method };
  await own.check(config, intended, false, { links: [], needsProtocols: false });
  expect(own.profile).toMatchObject({ method: 2, methodMax: 3, basis: 'b0ad45ae7e244e65 2' });
});

it('digests of different methods are no difference while the members change the method', async () => {
  const peers: Record<string, Partial<Profile>> = { fw1: { tables }, fw2: { tables } };
  const compare = await witnessOf(peers);
  peers['fw1'] = { tables, method: 3, basis: 'a 3' };
  peers['fw2'] = { tables: { 'iptables nat': 'b' }, method: 2, methodMax: 2, basis: 'a 2' };
  for (const afterMs of [100, 10_000])
    expect((await compare(afterMs)).map(({ code }) => code)).not.toContain('rules-differ');
});
