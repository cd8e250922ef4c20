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
  optionalSides: ['gather', 'release'],
  settings: ['rate'],
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, side, options)),
};

const defaultRate = 5_000;
const roundMs = 1_200;

function load(traffic: FlowTraffic, rate: number, ms: number): Promise<unknown> {
  return traffic.create({
    flowsPerSecond: rate,
    flows: Math.ceil((rate * ms) / 1_000),
    isClosing: true,
  });
}

/** One round, from the MASTER to the first standby. @returns the figures `NAMEP50` and `NAMEP99` */
async function delayRound(
  name: string,
  lab: Lab,
  rate: number,
  { active, traffic }: Pick<Lab, 'active' | 'traffic'> = lab,
): Promise<Sample> {
  const paths = {
    active: namespaceOf(active),
    standby: namespaceOf(lab.standbys.find((it) => it !== active)!),
  };
  // Its process has started when it answers.
  await traffic.finish();
  const { p50Ms, p99Ms } = await probeLatency(paths, roundMs, () => load(traffic, rate, roundMs));
  return { [`${name}P50`]: p50Ms, [`${name}P99`]: p99Ms };
}

async function measure(lab: Lab, side: Side, { rate = defaultRate }: Options): Promise<Sample> {
  const cold = await delayRound('cold', lab, rate);
  if (isRaftwall(side)) await load(lab.traffic, rate, 4_000);
  const warm = await delayRound('warm', lab, rate);
  lab.assertNoFailover();
  if (!isRaftwall(side)) return { ...cold, ...warm };
  await lab.failOver();
  await lab.finishFailover();
  // Both standbys may take the VIPs for a moment.
  const active = lab.cluster.holder!;
  const traffic = new FlowTraffic(namespaceOf(active), lab.traffic.next);
  const promoted = await delayRound('promoted', lab, rate, { active, traffic }).finally(() =>
    traffic.end(),
  );
  return { ...cold, ...warm, ...promoted };
}
