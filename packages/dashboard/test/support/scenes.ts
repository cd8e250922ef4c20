import type {
  Explanation,
  MemberStatus,
  NodeStatus,
  TimelineEvent,
} from '@raftwall/admin-api/client';
import {
  problem,
  sampleCoverage,
  sampleFlow,
  sampleStatus,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { wellStatus } from './page-server.ts';

type Changes = Partial<MemberStatus>;

/** Interface N has the network 10.0.N.0/24. `states` are by its number. */
function pathsOf({ count = 2, isMaster = false, states = {}, findings = [] } = {}) {
  const interfaces = Array.from({ length: count }, (_, at) => ({
    name: at < 2 ? `eth${at}` : `bond0.${at}`,
    state: states[at] ?? 'works',
    networks: [`10.0.${at}.0/24`, ...(count > 2 ? [`2001:db8:aaaa:${at}::/64`] : [])],
    vips: isMaster ? [`10.0.${at}.1`] : [],
    up: true,
  }));
  return { interfaces, findings };
}

function finding(name: string, state: string, message: string) {
  return { state, subject: 'interface', interface: name, network: null, message };
}

/** As fw1, the MASTER, reports it. */
function cluster(
  [master, ...others]: Changes[],
  changes: Partial<NodeStatus> = {},
  problems = [],
): NodeStatus {
  const { members, coverage } = wellStatus();
  const version = '0.6.0';
  const traffic = { forwards: true, packetsPerSecond: 48_200, tcpFlows: 40 };
  const all = [
    { ...members[0], version, traffic, paths: pathsOf({ isMaster: true }), ...master },
    ...others.map((it, at) => ({
      ...members[1],
      id: `fw${at + 2}`,
      version,
      paths: pathsOf(),
      ...it,
    })),
  ];
  return sampleStatus({ version, coverage, members: all, ...changes }, problems);
}

function memberDown(): NodeStatus {
  const why = 'eth0 of fw1 is untested: no other firewall reports checks to compare with';
  const paths = pathsOf({
    isMaster: true,
    states: ['untested', 'untested'],
    findings: [finding('eth0', 'untested', why)],
  });
  Object.assign(paths.interfaces[1], { up: false, vips: [] });
  const lost = {
    reachable: false,
    ready: false,
    state: 'unknown',
    paths: undefined,
    vrrp: {},
    proof: null,
    connectionError: 'the connection timed out',
    lastContactMs: 95_000,
    addresses: ['10.0.0.3', '10.0.1.3'],
  } as const;
  return cluster([{ paths }, lost], { quorum: false, leader: null, coverage: null });
}

function deadPort(count: number): NodeStatus {
  const { name } = pathsOf({ count }).interfaces.at(-1);
  const message = `${name} of fw2 does not reach its network: 10.0.${count - 1}.9 replies to another firewall, but not to fw2`;
  const paths = pathsOf({
    count,
    states: { [count - 1]: 'fails' },
    findings: [finding(name, 'fails', message)],
  });
  const members = [{ paths: pathsOf({ count, isMaster: true }) }, { paths, ready: false }];
  return cluster(members, {}, [problem('path-failed', 'fw2', `${message}.`)]);
}

/** @param sides the members that have the same rules */
export function rulesDiffer(...sides: string[][]): NodeStatus {
  const peers = sides.flat().sort();
  const message = `The rules of ip filter differ. Only ${sides[1]} has: -A FORWARD -p tcp --dport 8443 -j DROP`;
  const found = problem('rules-differ', null, message, { peers, sides });
  return cluster(
    peers.map(() => ({})),
    {},
    [found],
  );
}

/** One client has a connection that survives, and a masqueraded one. */
export function mixedExplanation(): Explanation {
  const { original, reply } = sampleFlow();
  const masqueraded = sampleFlow({
    key: '02060000c0a80002c0a801029c4120fb',
    original: { ...original, sport: 40_001, dport: 8443 },
    reply: { ...reply, dst: '192.168.1.11', sport: 8443, dport: 40_001 },
  });
  const loss = { reason: 'nat-to-firewall', cause: 'It has NAT.', remedy: 'Use a VIP.' } as const;
  const noLoss = { reason: null, cause: null, remedy: null };
  return {
    matched: 2,
    flows: [
      { flow: masqueraded, survives: false, members: ['fw1'], ...loss },
      { flow: sampleFlow(), survives: true, members: ['fw1', 'fw2'], ...noLoss },
    ],
    unanswered: [],
  };
}

export const scenes = {
  'a healthy pair': () => cluster([{}, {}]),
  'a member down': memberDown,
  'a dead port': () => deadPort(2),
  'different rules': () => rulesDiffer(['fw1'], ['fw2']),
  '200 interfaces': () => deadPort(200),
  'a member of 0.5.0 without network checks': () =>
    cluster([{}, { version: '0.5.0', paths: undefined, addresses: ['10.0.0.3'] }]),
  'long names and unreplicated flows': () =>
    cluster(
      [
        {},
        {
          id: 'firewall_2.datacenter_north.example.org',
          address: '[2001:db8:1111:2222:3333:4444:5555:6666]:7650',
        },
        {},
        { witness: true, paths: undefined },
      ],
      { coverage: sampleCoverage() },
    ),
};

/** @param minute after 03:00 on 2 January 2026, in local time */
export function eventAt(minute: number, changes: Partial<TimelineEvent> = {}): TimelineEvent {
  const date = new Date(2026, 0, 2, 3, minute);
  return {
    time: date.toISOString(),
    atMs: date.getTime(),
    node: 'fw1',
    kind: 'rules',
    severity: 'info',
    message: `Event ${minute}.`,
    sample: [],
    details: {},
    ...changes,
  };
}

export const night = [
  eventAt(-300, {
    kind: 'delete',
    message: 'root deleted 1 connection.',
    sample: ['tcp [2001:db8:1111:2222:3333:4444:5555:6666]:40000 to [2001:db8::2]:443'],
  }),
  eventAt(11, {
    node: 'fw2',
    kind: 'problem',
    severity: 'error',
    message: 'eth1 of fw2 is down, or has no carrier. Resolved after 12 min.',
  }),
  eventAt(12, { kind: 'failover', message: 'fw1 took over from fw2. The outage was 1.2 s.' }),
];
