import type { NodeStatus } from '@raftwall/admin-api/client';
import type { Host } from '@raftwall/daemon/host-checks';
import { expect, it } from 'vitest';
import { problem, sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { checkReboot } from '../../src/reboot/reboot-check.ts';
import { drainedStatus } from '../support/drained-status.ts';

function hostWith(unitFileState: string): Host {
  return {
    isRoot: true,
    addresses: () => [],
    read: async () => null,
    processes: async () => ['1 /sbin/init'],
    output: async (program, args) =>
      program === 'systemctl'
        ? `Id=${args[3]}\nActiveState=active\nUnitFileState=${unitFileState}\n`
        : '',
  };
}

/** @param answers The last one repeats. */
async function verdict(answers: NodeStatus[], host: Host | null = hostWith('enabled')) {
  const status = async () => (answers.length > 1 ? answers.shift()! : answers[0]!);
  const { safe, points, summary } = await checkReboot({
    client: { status },
    host,
    pause: async () => {},
  });
  return { safe, text: [...points.map(({ message }) => message), summary].join('\n') };
}

const { members: oneLost, groups: activeHere } = sampleStatus();
const [fw1, fw2, fw3] = oneLost;
const three = [fw1, fw2, { ...fw3, reachable: true }];
const forwarding = [
  { ...fw1, traffic: { forwards: true, packetsPerSecond: 7, tcpFlows: 1 } },
  ...three.slice(1),
];
const strict = { ...drainedStatus().vrrp!, mode: 'strict' } as const;
const steering = { buckets: 120, revision: 1, owners: [] };

it.each<[string, Partial<NodeStatus>, boolean | null, RegExp]>([
  ['a pair', {}, true, /^fw2 carries.*No other firewall can take over.*fw1 can be rebooted now.$/s],
  ['three members in strict', { members: three, vrrp: strict }, true, /fw2 carries/],
  ['a witness', { members: three, witness: true, vrrp: null }, true, /at boot: raftwalld\./],
  ['no quorum', { quorum: false }, false, /has no quorum.*Do not reboot fw1 yet.$/s],
  [
    'a group that is still here',
    { groups: [...drainedStatus().groups, { ...activeHere[0], name: 'red' }] },
    false,
    /still carries the traffic of group red/,
  ],
  [
    'an active node without the VIPs',
    { members: [fw1, { ...fw2, vrrp: { default: 'FAULT' } }] },
    false,
    /No other firewall is known/,
  ],
  ['a lost member in strict', { members: oneLost, vrrp: strict }, false, /give up the VIPs/],
  ['a lost member in follow', { members: oneLost }, null, /Without fw1, the cluster has no quorum/],
  ['routes that still lead here', { members: forwarding, vrrp: null }, false, /7 a second/],
  ['packets beside the VIPs', { members: forwarding }, null, /7 a second/],
  ['steering with static routes', { members: three, vrrp: null, steering }, null, /routers/],
])('the verdict with %s', async (_, changes, safe, text) => {
  expect(await verdict([drainedStatus(changes)])).toEqual({
    safe,
    text: expect.stringMatching(text),
  });
});

it.each([
  ['path-failed', 'fw2', false],
  ['path-failed', 'fw1', true],
  ['boot-rules-differ', 'fw1', false],
  ['boot-rules-differ', 'fw2', true],
  ['rules-not-loaded', 'fw1', false],
  ['keepalived-hung', 'fw2', false],
  ['failover-hook-pending', 'fw2', false],
  ['config-changed', 'fw1', null],
  ['config-changed', 'fw2', true],
  ['rules-differ', 'fw2', null],
] as const)('with %s on %s, safe is %s', async (code, member, safe) => {
  const status = drainedStatus({}, [problem(code, member, 'A problem.')]);
  expect(await verdict([status])).toMatchObject({ safe });
});

it('a difference names the firewall on which to check the sessions', async () => {
  const status = drainedStatus({}, [problem('rules-differ', null, 'The rules differ.')]);
  expect((await verdict([status])).text).toMatch(
    /\[rules-differ\]\n.*the traffic now passes fw2\. Check that your sessions work there\./,
  );
});

it('names the member whose return would keep the quorum', async () => {
  expect((await verdict([drainedStatus({ members: oneLost })])).text).toContain(
    'Check whether fw3 can return first.',
  );
});

it('waits until the move is reported, and the packets have stopped', async () => {
  const answers = [sampleStatus(), drainedStatus({ members: forwarding }), drainedStatus()];
  expect(await verdict(answers)).toMatchObject({ safe: true });
});

it('a disabled service forbids the reboot', async () => {
  expect(await verdict([drainedStatus()], hostWith('disabled'))).toEqual({
    safe: false,
    text: expect.stringContaining('Run `systemctl enable nftables`.'),
  });
});

it.each([
  ['rules that nft refuses', null, 'loaded', 'nft --check -f /etc/nftables.conf'],
  ['a masked block', '', 'masked', 'systemctl unmask raftwall-rules'],
])('R16 the reboot of a managed firewall is forbidden by %s', async (_, nft, state, remedy) => {
  const plain = hostWith('enabled');
  const host: Host = {
    ...plain,
    read: async (file) =>
      file === '/etc/nftables.conf' ? 'include "/etc/raftwall/boot/rules.nft"' : null,
    output: async (program, args) => {
      if (program === 'nft') return nft;
      return args.includes('raftwall-rules.service') ? state : plain.output(program, args);
    },
  };
  expect(await verdict([drainedStatus()], host)).toEqual({
    safe: false,
    text: expect.stringContaining(remedy),
  });
});

it('does not judge a remote member by the services of this machine', async () => {
  expect(await verdict([drainedStatus()], null)).toMatchObject({ safe: null });
});

it('a daemon that stops answering gives a verdict, not an error', async () => {
  const client = { status: () => Promise.reject(new Error('connection refused')) };
  expect(await checkReboot({ client, host: null, pause: async () => {} })).toMatchObject({
    safe: false,
  });
});
