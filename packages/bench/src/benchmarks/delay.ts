import type { Firewall } from '@raftwall/lab';
import { type Benchmark, isRaftwall, type Options, type Sample, type Side } from '../benchmark.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { FlowTraffic, probeLatency } from '../load/flow-traffic.ts';

const rounds = {
  warm: 'after 5 s of load',
  cold: 'just after ready',
  promoted: 'just after a failover',
} as const;

export const delay: Benchmark = {
  name: 'delay',
  title: 'Replication delay',
  method: `The time from a flow's creation in the active kernel to its event in a standby's kernel, beside 5,000 new flows a second through ctnetlink. Each round lasts 1.2 s.`,
  rows: Object.entries(rounds).flatMap(([round, title]) =>
    [50, 99].map((it) => ({ key: `${round}P${it}`, title: `${title}, p${it}, ms` })),
  ),
  sides: ['raftwall', 'conntrackd'],
  settings: ['rate'],
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, side, options)),
};

const roundMs = 1_200;

async function measure(lab: Lab, side: Side, { rate = 5_000 }: Options): Promise<Sample> {
  const sample: Sample = {};
  const load = (traffic: FlowTraffic, ms: number): Promise<unknown> =>
    traffic.create({
      flowsPerSecond: rate,
      flows: Math.ceil((rate * ms) / 1_000),
      isClosing: true,
    });
  const run = async (
    round: keyof typeof rounds,
    active: Firewall,
    traffic: FlowTraffic,
  ): Promise<void> => {
    const paths = {
      active: namespaceOf(active),
      standby: namespaceOf(lab.standbys.find((it) => it !== active)!),
    };
    // Its process has started when it answers.
    await traffic.finish();
    const value = await probeLatency(paths, roundMs, () => load(traffic, roundMs));
    Object.assign(sample, { [`${round}P50`]: value.p50Ms, [`${round}P99`]: value.p99Ms });
  };
  await run('cold', lab.active, lab.traffic);
  if (isRaftwall(side)) await load(lab.traffic, 4_000);
  await run('warm', lab.active, lab.traffic);
  lab.assertNoFailover();
  if (!isRaftwall(side)) return sample;
  await lab.failOver();
  await lab.finishFailover();
  // Both standbys may take the VIPs for a moment.
  const next = lab.cluster.holder!;
  const traffic = new FlowTraffic(namespaceOf(next), lab.traffic.next);
  await run('promoted', next, traffic).finally(() => traffic.end());
  return sample;
}
