import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { plan, routeOver, steeredInterfaces, waitOwners } from '@raftwall/lab';
import type { Benchmark, Options, Row, Sample } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';
import { runWrk, startNginx } from '../lab/wrk.ts';
import { startHosts } from './routed.ts';

const hosts = Array.from({ length: 16 }, (_, at) => `192.168.1.${30 + at}`);
const perSecond = 1_000;
/** Each of wrk's threads has one server. */
const script = `local last = 29
function setup(thread)
  last = last + 1
  thread.addr = wrk.lookup("192.168.1." .. last, 80)[1]
end
`;

const figures = {
  p99: { title: 'connect time, p99, ms' },
  cpu: { title: 'CPU, µs per flow' },
  wrk: { title: 'wrk, connections a second' },
} satisfies Record<string, { title: string }>;

export const steering: Benchmark = {
  name: 'steering',
  title: 'Steering',
  method: `Three firewalls steer behind static ECMP routes with independent hashes, with SNAT and ${hosts.length} servers. In the other half of each run they do not
steer, and all traffic passes the active node. 1,000 TCP connections a second each exchange a byte and close, for 10 s after a warm-up of 20 s. CPU is that of
all daemons. Then wrk runs 32 connections at a time, each with one request. The firewalls share their cores, so steering cannot add capacity here.
After a warm-up of only 6 s, Node.js is still compiling on those cores, and the ratio of the p99 is 4 to 6.`,
  rows: [
    ...Object.entries(figures).flatMap(([name, { title }]): Row[] => [
      { key: `${name}One`, title: `${title}: one firewall` },
      { key: name, title: `${title}: steered` },
      { key: `${name}Ratio`, title: 'steered / one firewall' },
    ]),
    {
      key: 'failed',
      title: 'steered: failed connections and errors of wrk, all runs',
      isTotal: true,
    },
  ],
  sides: ['raftwall'],
  settings: ['seconds', 'warm-up'],
  async measure(_, options) {
    const [one, sample] = [await measure(false, options), await measure(true, options)];
    for (const name of Object.keys(figures)) {
      sample[`${name}One`] = one[name]!;
      sample[`${name}Ratio`] = sample[name]! / one[name]!;
    }
    return sample;
  },
};

function measure(steers: boolean, options: Options): Promise<Sample> {
  const sections = steers ? { steering: steeredInterfaces } : {};
  return Lab.use('raftwall', { ...options, cluster: { sections } }, async (lab) => {
    const { cluster } = lab;
    await cluster.topology.hostB.ip(hosts.map((it) => `address add ${it} dev eth0`));
    if (steers) await waitOwners(cluster, cluster.firewalls);
    await routeOver(cluster, steers ? cluster.firewalls : [lab.active]);
    const client = await startHosts(cluster);
    const load = { kind: 'run', hosts, port: plan.echoPort, limitMs: 4_000, perSecond } as const;
    await client.ask({ ...load, count: (options['warm-up'] ?? 20) * perSecond });
    const count = (options.seconds ?? 10) * perSecond;
    const { value, activeUs, standbyUs } = await lab.observe(`steering-${steers}`, async () => {
      const report = await client.ask({ ...load, count });
      await sleep(200);
      return report;
    });
    const file = join(cluster.directory, 'servers.lua');
    writeFileSync(file, script);
    await startNginx(lab);
    const flags = [`-t${hosts.length}`, '-s', file];
    await runWrk(lab, 3, flags);
    const { value: http } = await lab.observe(`wrk-${steers}`, () =>
      runWrk(lab, options.seconds ?? 4, flags),
    );
    lab.assertNoFailover();
    return {
      p99: value.connect.p99Ms,
      cpu: (activeUs + lab.standbys.length * standbyUs) / count,
      wrk: http.perSecond,
      failed: value.failed + http.errors,
    };
  });
}
