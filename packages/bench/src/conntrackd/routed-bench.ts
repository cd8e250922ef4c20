import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, firewallAddresses, plan, Traffic } from '@raftwall/lab';
import { AskedProcess } from '../load/asked-process.ts';
import {
  type ConnectionLoad,
  type ConnectionsReport,
  retransmissionMsMin,
} from '../load/connections.ts';
import { cpuUsOfAll } from '../load/process-cpu.ts';
import { parseRuns } from '../load/runs.ts';
import { type ComparedRow, report } from '../report/comparison.ts';
import { machineFacts } from '../report/machine.ts';
import { ConntrackdDaemon } from './conntrackd-daemon.ts';
import { prefer } from './raftwall-side.ts';

/** Ten seconds always include a resync, which makes the slowest connections. */
const steady = { perSecond: 250, seconds: 10 };
const busy = { perSecond: 1_000, seconds: 3 };

/** Firewalls by position; the first is raftwall's active node. */
const paths = {
  plain: { title: 'asymmetric', out: 0, back: 1, hasSnat: false, ...steady },
  snat: { title: 'asymmetric, SNAT', out: 0, back: 1, hasSnat: true, ...steady },
  standby: { title: 'through a standby', out: 1, back: 1, hasSnat: false, ...steady },
  busy: { title: 'asymmetric, SNAT, busy', out: 0, back: 1, hasSnat: true, ...busy },
} as const;
type PathName = keyof typeof paths;

interface Measured extends ConnectionsReport {
  readonly count: number;
  readonly cpuUsPerFlow: number;
  /** Segments, by the count of the client's and the server's kernels. */
  readonly retransmitted: number;
}

type Run = Partial<Record<PathName, Measured>>;
type Client = AskedProcess<{ kind: 'run' } & ConnectionLoad, { kind: 'run' } & ConnectionsReport>;

type Rate = typeof steady;
/** The busy rate overloads daemons that still compile. conntrackd compiles nothing, so its warm-up is only for client and server. */
const warmUps = {
  raftwall: [
    { ...steady, seconds: 8 },
    { ...busy, seconds: 5 },
  ],
  conntrackd: [{ ...busy, seconds: 1 }],
};
const limitMs = 4_000;
/** The daemons replicate the last closes in this time. */
const tailMs = 500;
/** As in `deploy/firewall/sysctl.conf`. */
const sysctls = {
  'net.netfilter.nf_conntrack_events': 1,
  'net.netfilter.nf_conntrack_tcp_be_liberal': 1,
};

/** Real TCP connections on paths that do not pass only the active node. */
export async function benchRouted(args: readonly string[]): Promise<void> {
  const runs = parseRuns('routed', args);
  const machine = machineFacts(tmpdir());
  const [ours, theirs]: [Run[], Run[]] = [[], []];
  const turns = [
    async () =>
      ours.push({
        ...(await raftwall(true, ['snat', 'plain', 'busy'])),
        ...(await raftwall(false, ['standby'])),
      }),
    async () => theirs.push(await conntrackd(['standby', 'snat', 'plain', 'busy'])),
  ];
  for (let run = 0; run < runs; run += 1) {
    for (const turn of run % 2 === 0 ? turns : turns.toReversed()) await turn();
    console.error(`run ${run + 1} of ${runs}: ${JSON.stringify([ours.at(-1), theirs.at(-1)])}`);
  }
  const all = ours.flatMap((run) => Object.values(run));
  const total = (key: 'count' | 'failed' | 'retransmitted'): number =>
    all.reduce((sum, it) => sum + it[key], 0);
  const text = (value: number): string => value.toLocaleString('en');
  const describe = (rates: readonly Rate[]): string =>
    rates.map((it) => `${it.seconds} s at ${text(it.perSecond)} a second`).join(' and then ');
  report({
    ...{ name: 'routed', title: 'Asymmetric paths, and paths through a standby', machine },
    ...{ ours: 'raftwall, 3 nodes', theirs: 'conntrackd, 2 nodes' },
    rows: (Object.keys(paths) as PathName[]).flatMap((path) => rowsOf(path, ours, theirs)),
    notes: [
      `${steady.perSecond} TCP connections a second on each path for ${steady.seconds} s, which include a resync of every node; busy: ${text(busy.perSecond)} a second for ${busy.seconds} s. Each sends a byte, waits for the echo and closes. The warm-up is ${describe(warmUps.raftwall)} for raftwall, and ${describe(warmUps.conntrackd)} for conntrackd.`,
      'Asymmetric: out through the active node and back through a standby, with `replication.asymmetric`. Through a standby: both directions, with the default configuration. conntrackd runs FT-FW with DisableExternalCache. The firewalls drop INVALID packets.',
      `Retransmitted: connections whose echo took at least ${retransmissionMsMin} ms, TCP's shortest timeout, but no more than the segments that the kernels of client and server retransmitted. A connection without an echo after ${limitMs / 1000} s has failed, and counts with that time.`,
      `Over all runs and paths, raftwall carried ${text(total('count'))} connections. ${total('failed')} failed, and ${total('retransmitted')} segments were retransmitted.`,
      `CPU is that of all daemons until ${tailMs / 1000} s after the last close. It includes their idle work, but not the expiry of the closed entries.`,
      "raftwall's steady paths with SNAT and through a standby are measured first after a warm-up, while the JavaScript engine may still compile.",
      'Client, server and all firewalls share the cores, so times include the wait for a core. In both labs, client and server have the priority of raftwalld. The links have no delay: conntrackd does better where the server is farther away than the other firewall.',
    ],
  });
}

function rowsOf(path: PathName, ours: readonly Run[], theirs: readonly Run[]): ComparedRow[] {
  const row = (what: string, unit: string, read: (it: Measured) => number): ComparedRow => ({
    ...{ what: `${paths[path].title}: ${what}`, unit },
    ...{ ours: ours.map((it) => read(it[path]!)), theirs: theirs.map((it) => read(it[path]!)) },
  });
  return [
    row('connect time, p50', 'ms', (it) => it.connect.p50Ms),
    { ...row('connect time, p99', 'ms', (it) => it.connect.p99Ms), goal: '<= 20 ms' },
    row('time to the echo, p99', 'ms', (it) => it.echo.p99Ms),
    row('retransmitted', '%', (it) => (100 * Math.min(it.late, it.retransmitted)) / it.count),
    row('failed', '%', (it) => (100 * it.failed) / it.count),
    row('CPU', 'µs/flow', (it) => it.cpuUsPerFlow),
  ];
}

async function raftwall(asymmetric: boolean, names: readonly PathName[]): Promise<Run> {
  const cluster = await Cluster.create({ sysctls, replicationModes: { asymmetric } });
  return await measureLab(cluster, names, warmUps.raftwall, async () => {
    await cluster.start();
    const pids = cluster.firewalls.map((firewall) => firewall.raftwall.pid);
    for (const pid of pids) prefer(pid);
    return pids;
  });
}

async function conntrackd(names: readonly PathName[]): Promise<Run> {
  const cluster = await Cluster.create({ sysctls, firewalls: 2, replication: false });
  return await measureLab(cluster, names, warmUps.conntrackd, () =>
    Promise.all(
      cluster.firewalls.map(async (firewall) => (await ConntrackdDaemon.ofPair(firewall)).pid),
    ),
  );
}

/** Warms up on the first path, and removes the lab at the end. @param start Starts the daemons, and returns their pids. */
async function measureLab(
  cluster: Cluster,
  names: readonly PathName[],
  warmUp: readonly Rate[],
  start: () => Promise<readonly number[]>,
): Promise<Run> {
  const { hostA: a, hostB: b } = cluster.topology;
  const client: Client = new AskedProcess('connections-process.js', [], a.name);
  const load = { kind: 'run', host: plan.hostB, port: plan.echoPort, limitMs } as const;
  const run: Run = {};
  try {
    // connect() becomes slow when half of the ports are in TIME_WAIT.
    await a.sysctl({ 'net.ipv4.ip_local_port_range': '10000 65000' });
    const pids = await start();
    await Traffic.open({ a, b }, { sessions: 0 });
    // At a lower priority than the daemons, client and server would mostly measure their own wait for a core.
    for (const host of [a, b]) for (const pid of await host.pids()) prefer(pid);
    await route(cluster, paths[names[0]!]);
    for (const { perSecond, seconds } of warmUp) {
      await client.ask({ ...load, perSecond, count: seconds * perSecond });
    }
    await sleep(tailMs);
    for (const name of names) {
      await route(cluster, paths[name]);
      const { perSecond, seconds } = paths[name];
      const count = seconds * perSecond;
      const [before, startUs] = [await retransmitted(cluster), cpuUsOfAll(pids)];
      const connections = await client.ask({ ...load, perSecond, count });
      await sleep(tailMs);
      const cpuUsPerFlow = (cpuUsOfAll(pids) - startUs) / count;
      run[name] = {
        ...connections,
        count,
        cpuUsPerFlow,
        retransmitted: (await retransmitted(cluster)) - before,
      };
    }
    return run;
  } finally {
    await client.end();
    cluster.remove();
  }
}

/** An overload may have caused a failover, so the path begins with the firewall that is MASTER now. */
async function route(
  { topology, firewalls, holder }: Cluster,
  path: (typeof paths)[PathName],
): Promise<void> {
  const ordered = firewalls.toSorted((a, b) => Number(b === holder) - Number(a === holder));
  const { left } = firewallAddresses(ordered[path.out]!.index);
  const { right } = firewallAddresses(ordered[path.back]!.index);
  await topology.hostA.ip([`route replace ${plan.hostB} via ${left}`]);
  await topology.hostB.ip(
    [plan.hostA, plan.virtualRight].map((it) => `route replace ${it} via ${right}`),
  );
  for (const { namespace, index } of firewalls) {
    const ports = `${16_000 * index}-${16_000 * index + 15_999}`;
    const action = path.hasSnat ? `SNAT --to-source ${plan.virtualRight}:${ports}` : 'ACCEPT';
    await namespace.exec(
      'iptables',
      `-t nat -R POSTROUTING 1 -o eth0 -p tcp -j ${action}`.split(' '),
    );
  }
}

async function retransmitted({ topology }: Cluster): Promise<number> {
  let sum = 0;
  for (const host of [topology.hostA, topology.hostB]) {
    const text = await host.exec('nstat', ['--ignore', '--noupdate', '--zeros', 'TcpRetransSegs']);
    sum += Number(/^TcpRetransSegs +(\d+)/m.exec(text)![1]);
  }
  return sum;
}
