import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, firewallAddresses, plan, Traffic } from '@raftwall/lab';
import type { Benchmark, Options, Row, Sample, Side } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';
import { prefer } from '../lab/launcher.ts';
import { AskedProcess } from '../load/asked-process.ts';
import type { ConnectionLoad, ConnectionsReport } from '../load/connections.ts';
import { cpuUsOfAll } from '../load/process-cpu.ts';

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
const load = { kind: 'run', hosts: [plan.hostB], port: plan.echoPort, limitMs: 4_000 } as const;
/** The daemons replicate the last closes in this time. */
const tailMs = 500;
/** As in `deploy/firewall/sysctl.conf`. */
const sysctls = {
  'net.netfilter.nf_conntrack_events': 1,
  'net.netfilter.nf_conntrack_tcp_be_liberal': 1,
};

export const routed: Benchmark = {
  name: 'routed',
  title: 'Routed clusters',
  method: `Without TLS. 250 TCP connections a second for 10 s after a warm-up; busy: 1,000 for 3 s. Each exchanges a byte and closes. Asymmetric paths go out through
the active node and back through a standby, with \`replication.asymmetric\`. The firewalls drop INVALID packets, so conntrackd's connections wait for a
retransmission. It does better where the server is farther away than the other firewall. CPU is that of all daemons, with their idle work.`,
  rows: [
    ...Object.entries(paths).flatMap(([name, { title }]): Row[] => [
      { key: `${name}P50`, title: `${title}: connect time, p50, ms` },
      { key: `${name}P99`, title: `${title}: connect time, p99, ms` },
      { key: `${name}Cpu`, title: `${title}: CPU, µs per flow` },
    ]),
    { key: 'retransmitted', title: 'connections with a retransmission, all runs', isTotal: true },
    { key: 'failed', title: 'connections without an echo in 4 s, all runs', isTotal: true },
  ],
  sides: ['raftwall', 'conntrackd'],
  settings: ['seconds', 'warm-up'],
  measure,
};

async function measure(side: Side, options: Options): Promise<Sample> {
  const sample: Sample = { retransmitted: 0, failed: 0 };
  const inLab = (
    asymmetric: boolean,
    names: readonly PathName[],
    warmUp: readonly Rate[],
  ): Promise<void> => {
    const cluster = { sysctls, tls: false, replicationModes: { asymmetric } };
    return Lab.use(side, { ...options, cluster }, async (lab) => {
      const client = await startHosts(lab.cluster);
      await route(lab.cluster, paths[names[0]!]);
      for (const { perSecond, seconds } of warmUp) {
        await client.ask({
          ...load,
          perSecond,
          count: (options['warm-up'] ?? seconds) * perSecond,
        });
      }
      await sleep(tailMs);
      for (const name of names) {
        const figures = await measurePath(
          lab,
          client,
          name,
          options.seconds ?? paths[name].seconds,
        );
        for (const [key, value] of Object.entries(figures))
          sample[key] = (sample[key] ?? 0) + value;
      }
    });
  };
  if (side === 'raftwall') {
    await inLab(true, ['snat', 'plain', 'busy'], warmUps.raftwall);
    await inLab(false, ['standby'], warmUps.raftwall);
  } else await inLab(false, ['standby', 'snat', 'plain', 'busy'], warmUps.conntrackd);
  return sample;
}

/** Client and server exit with the lab. */
export async function startHosts({ topology: { hostA: a, hostB: b } }: Cluster): Promise<Client> {
  const client: Client = new AskedProcess('connections-process.js', [], a.name);
  await Traffic.open({ a, b }, { sessions: 0 });
  // At a lower priority than the daemons, client and server would mostly measure their own wait for a core.
  for (const host of [a, b]) for (const pid of await host.pids()) prefer(pid);
  return client;
}

async function measurePath(
  lab: Lab,
  client: Client,
  name: PathName,
  seconds: number,
): Promise<Sample> {
  const { cluster, pids } = lab;
  const { perSecond } = paths[name];
  const count = seconds * perSecond;
  await route(cluster, paths[name]);
  const [before, startUs] = [await retransmitted(cluster), cpuUsOfAll(pids)];
  const { value } = await lab.observe(`routed-${name}`, () =>
    client.ask({ ...load, perSecond, count }),
  );
  await sleep(tailMs);
  return {
    [`${name}P50`]: value.connect.p50Ms,
    [`${name}P99`]: value.connect.p99Ms,
    [`${name}EchoP99`]: value.echo.p99Ms,
    [`${name}Cpu`]: (cpuUsOfAll(pids) - startUs) / count,
    // A late echo counts only if the kernels retransmitted as many segments.
    retransmitted: Math.min(value.late, (await retransmitted(cluster)) - before),
    failed: value.failed,
  };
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
