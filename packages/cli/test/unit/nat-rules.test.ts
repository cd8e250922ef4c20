import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import type { SurveyReport } from '@raftwall/admin-api/client';
import type { PortRange, SourceNatRule } from '@raftwall/daemon/setup';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FakeNode, sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { natPortProblems } from '../../../daemon/src/health/compare/nat-ports.ts';
import { planPorts } from '../../src/nat/port-plan.ts';
import { runMain } from '../support/run-main.ts';

const rule = (more: Partial<SourceNatRule> = {}): SourceNatRule => ({
  ...{ text: 'the rule', family: 4, protocols: ['tcp', 'udp'], addresses: ['192.0.2.1'] },
  ...{ isMasquerade: false, ports: null, client: null, ...more },
});
const ports = (first: number, last: number): { ports: PortRange } => ({ ports: { first, last } });

/** Of fw1, fw2 and so on; null: a member of release 0.1.0. */
function survey(all: readonly (readonly SourceNatRule[] | null)[]): SurveyReport {
  const nodes = all.map((rules, at) => ({
    ...{ node: `fw${at + 1}`, answered: true, wallClockMs: 0 },
    facts: rules === null ? {} : { sourceNat: JSON.stringify({ rules, omitted: 0 }) },
  }));
  return { durationMs: 1, nodes };
}

describe('the port ranges', () => {
  const plan = (loaded: Record<string, PortRange | null>, count = 8): readonly string[] =>
    planPorts(new Map(Object.entries(loaded)), count, false).map(
      (it) => `${it.node} ${it.first}-${it.last}`,
    );

  it('follow the order of the ids', () => {
    expect(plan({ fw10: null, fw2: null }, 2)).toEqual(['fw2 1024-33279', 'fw10 33280-65535']);
  });

  it("stay when members come and go, also if a new one has a copy of another's rules", () => {
    const own = { first: 5_000, last: 10_000 };
    expect(plan({ a: null, c: own, d: own })).toEqual([
      'a 17152-25215',
      'c 5000-10000',
      'd 25216-33279',
    ]);
  });

  it('are divided again if too few ports are free, and stay so while the firewalls load them', () => {
    const all = { first: 1_024, last: 65_535 };
    const expected = ['a 1024-9087', 'b 9088-17151'];
    expect(plan({ a: all, b: all })).toEqual(expected);
    expect(plan({ a: all, b: { first: 9_088, last: 17_151 } })).toEqual(expected);
    expect(plan({ a: { first: 1_024, last: 9_087 }, b: all })).toEqual(expected);
  });
});

describe('nat-rules', async () => {
  const node = new FakeNode();
  const directory = await mkdtemp(join(tmpdir(), 'raftwall-nat-'));
  const socket = join(directory, 's');
  const api = new AdminApi(
    { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
    { node, registry: new NodeRegistry().registry, config: {}, logger: null },
  );
  const good = 'lo 192.0.2.1 --source 10.0.0.7/8';
  const run = (line: string): ReturnType<typeof runMain> =>
    runMain(socket, ['nat-rules', ...line.split(' ')]);
  beforeAll(() => api.start());
  afterAll(() => api.stop().then(() => rm(directory, { recursive: true })));

  it('keeps the loaded range of that address, and gives a witness none', async () => {
    const members = sampleStatus().members.map((it) => ({ ...it, witness: it.id === 'fw3' }));
    node.current = sampleStatus({ members });
    const other = rule({ addresses: ['192.0.2.2'], ...ports(1, 60_000) });
    node.surveyed = survey([[other], [rule(ports(2_000, 2_999))], null]);
    const { ranges, rules } = JSON.parse((await run(`${good} --json`)).out);
    expect(ranges).toEqual([
      { node: 'fw1', first: 9_088, last: 17_151, loaded: false },
      { node: 'fw2', first: 2_000, last: 2_999, loaded: true },
    ]);
    expect(rules.iptables).toContain(
      '-s 10.0.0.0/8 -o lo -p icmp -j SNAT --to-source 192.0.2.1:9088-17151\n',
    );
    expect(await run(good)).toEqual({ code: 0, out: rules.nft, err: '' });
    expect(await run(`${good} --node fw3`)).toMatchObject({ code: 1, out: '' });
  });

  it('warns of an interface that this firewall lacks, and prints the rules', async () => {
    node.current = sampleStatus();
    node.surveyed = survey([[], [], []]);
    const line = 'missing0 192.0.2.1 --source 10.0.0.0/8';
    expect(await run(line)).toMatchObject({
      code: 0,
      out: expect.stringContaining('missing0'),
      err: expect.stringContaining('fw1 has no interface missing0'),
    });
    expect((await run(`${line} --node fw2`)).err).not.toContain('no interface');
  });

  it("refuses while a firewall's rules are unknown, unless it divides the ports again", async () => {
    node.current = sampleStatus();
    node.surveyed = survey([[], null, []]);
    expect(await run(good)).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining('of fw2 are unknown'),
    });
    expect(await run(`${good} --ranges 3`)).toMatchObject({
      out: expect.stringContaining('192.0.2.1:1024-22527\n'),
      err: expect.stringContaining('for fw2, fw3'),
    });
  });

  it.each([
    ['eth0";flush 192.0.2.1 --source 10.0.0.0/8', 'is not an interface name'],
    ['eth0\n 192.0.2.1 --source 10.0.0.0/8', 'is not an interface name'],
    ['eth0 $(id) --source 10.0.0.0/8', 'is not an IP address'],
    ['eth0 192.0.2.9-192.0.2.1 --source 10.0.0.0/8', 'is not an IP address'],
    ['eth0 192.0.2.1 --source 10.0.0.0/8;', 'is not an IP address or a prefix'],
    ['eth0 192.0.2.1', '--source'],
    ['eth0 --source 10.0.0.0/8', 'either the NAT addresses or --masquerade'],
    [`${good} --masquerade`, 'either the NAT addresses or --masquerade'],
    [`${good} 192.0.2.2`, 'give one IPv4 address'],
    [`${good} 2001:db8::1`, 'IPv6 needs both'],
    [`${good} --format pf`, 'must be nft or iptables'],
    [`${good} --ranges 2`, 'a number from 3'],
  ])('refuses %j', async (line, message) => {
    expect(await run(line)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining(message),
    });
  });
});

describe('the comparison of NAT ports', () => {
  const client = { client: '10.0.0.3' };
  it.each<readonly [string, Partial<SourceNatRule>, Partial<SourceNatRule> | null, string]>([
    ['no ranges', {}, {}, 'error'],
    ['one common port', ports(1, 5), ports(5, 9), 'error'],
    ['adjacent ranges', ports(1, 4), ports(5, 9), 'ok'],
    ['other addresses', {}, { addresses: ['192.0.2.2-192.0.2.9'] }, 'ok'],
    ['a pool with the address', {}, { addresses: ['192.0.2.0/30'] }, 'error'],
    ['other protocols', {}, { protocols: ['icmp'] }, 'ok'],
    ['only ping', { protocols: ['icmp'] }, { protocols: ['icmp'] }, 'warning'],
    ['one client', client, client, 'ok'],
    ['two clients', client, { client: '10.0.0.4' }, 'error'],
    ['masquerade to the same address', {}, { isMasquerade: true }, 'warning'],
    ['a map with its own ports', ports(1, 4), { addresses: null, ...ports(5, 9) }, 'ok'],
    ['a map with the same ports', ports(1, 5), { addresses: null, ...ports(5, 9) }, 'warning'],
    ['an unreadable rule', {}, { addresses: null }, 'warning'],
    ['a witness', {}, null, 'ok'],
  ])('%s', (_name, first, second, severity) => {
    const report = survey([[rule(first)], second && [rule(second)]]);
    expect(natPortProblems(report.nodes).map((it) => it.severity)).toEqual(
      severity === 'ok' ? [] : [severity],
    );
  });
});
