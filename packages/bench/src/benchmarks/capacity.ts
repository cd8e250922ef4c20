import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { periodMs } from '../lab/cpu-quota.ts';
import { expiryIntervalMs } from '../lab/expiry.ts';
import {
  backlogMsMax,
  type Load,
  QuotaLab,
  sessionsPerSecond,
  warmUpSeconds,
} from '../lab/quota-lab.ts';
import {
  delayMsMax,
  findCapacity,
  resolution,
  type Verdict,
  verdictOf,
} from '../load/capacity-search.ts';
import type { Lifetime } from '../load/packet-plan.ts';
import { cachePollMs } from '../load/session-delays.ts';
import { figure } from '../report/page.ts';

const stepSeconds = 2;
const delayLoad: Load = { lifetime: 'short', rate: 1_000, seconds: 10, leavesExpiry: true };
const firstRate = 2_500;

export const capacity: Benchmark = {
  name: 'capacity',
  title: 'Capacity with a third of a core',
  method: `Every side is a pair. After a warm-up, which lasts ${warmUpSeconds} s for raftwall, a cgroup limits each daemon and its children to a third of each period of ${periodMs} ms. conntrackd has the normal scheduling policy here, because real time escapes that limit.
TCP connections begin at random times, and their packets pass SNAT. They last 80 ms, or 1 to 10 s with a median of 3.2 s. TIME_WAIT lasts a second.
Beside them, ${sessionsPerSecond} lasting sessions open a second. A step of ${stepSeconds} s holds if the source reaches its rate, and 99 % of these sessions are in the standby's kernel ${delayMsMax} ms after their SYN-ACK.
The rate rises until a step fails, and the gap is then narrowed to ${figure(100 * (resolution - 1))} %. Long connections close in later steps, so a step counts with the mean of its opens and closes.
A dump collects expired entries every ${expiryIntervalMs} ms. The delay is measured without those dumps, for ${delayLoad.seconds} s, which include one of raftwall's periodic resyncs.
The external cache has no events, so its counter of created entries is polled every ${cachePollMs} ms. A session has arrived when the counter reaches the place of its SYN among all connections, without those that an earlier step has lost. These delays include the wait for a poll.
If the source was late in the lowest failed step, or the quota stopped no daemon in it, the daemon may carry more. The table counts those runs.`,
  rows: [
    { key: 'short', title: 'connections of 80 ms, a second' },
    { key: 'long', title: 'connections of 1 to 10 s, a second' },
    { key: 'p50', title: `delay at ${figure(delayLoad.rate)} short connections a second, p50, ms` },
    { key: 'p99', title: `delay at ${figure(delayLoad.rate)} short connections a second, p99, ms` },
    { key: 'shortCapped', title: '80 ms: runs limited by the source or the cores', isTotal: true },
    {
      key: 'longCapped',
      title: '1 to 10 s: runs limited by the source or the cores',
      isTotal: true,
    },
  ],
  sides: ['raftwall', 'conntrackd', 'cache'],
  optionalSides: ['gather', 'release'],
  cases: ['short', 'long'],
  settings: ['rate', 'seconds', 'warm-up'],
  runs: 3,
  flows: 100_000,
  measure: (side, options) =>
    QuotaLab.use(side, options, (lab) =>
      options.rate === undefined ? search(lab, options) : singleSteps(lab, options.rate, options),
    ),
};

async function search(lab: QuotaLab, { cases, seconds = stepSeconds }: Options): Promise<Sample> {
  const sample: Sample = {};
  const find = async (lifetime: Lifetime, first: number, growth: number): Promise<void> => {
    const found = await findCapacity(first, growth, (rate) =>
      step(lab, { lifetime, rate, seconds }),
    );
    sample[lifetime] = found.rate;
    sample[`${lifetime}Capped`] = Number(found.limit === 'machine');
  };
  if (cases.includes('short')) {
    const { p50Ms, p99Ms } = await step(lab, delayLoad);
    // JSON has no infinity.
    sample['p50'] = Math.min(p50Ms, backlogMsMax);
    sample['p99'] = Math.min(p99Ms, backlogMsMax);
    // It takes the deletes that the kernel has put off.
    await lab.measure({ lifetime: 'short', rate: firstRate, seconds: 1 });
    await find('short', firstRate, 1.7);
  }
  if (cases.includes('long')) {
    // Closes lag behind a rising rate, so these steps are small, and begin near the result.
    const rate = Math.round((sample['short'] || firstRate) / 2);
    await lab.measure({ lifetime: 'long', rate, seconds: 4 });
    await find('long', rate, 1.3);
  }
  return sample;
}

async function singleSteps(lab: QuotaLab, rate: number, options: Options): Promise<Sample> {
  const { cases, seconds = 5 } = options;
  const sample: Sample = {};
  for (const lifetime of cases as readonly Lifetime[]) {
    // After the longest lifetime, as many connections close as open.
    if (lifetime === 'long') await lab.send({ lifetime, rate, seconds: 10 });
    const verdict = await step(lab, { lifetime, rate, seconds });
    sample[lifetime] = verdict.limit === null ? verdict.rate : 0;
    sample[`${lifetime}P50`] = verdict.p50Ms;
    sample[`${lifetime}P99`] = verdict.p99Ms;
  }
  return sample;
}

async function step(lab: QuotaLab, load: Load): Promise<Verdict> {
  const measured = await lab.measure(load);
  const verdict = verdictOf(measured);
  const { limit, p50Ms, p99Ms, maxMs } = verdict;
  const ms = (it: number): string => figure(it) || 'never';
  const parts = [
    limit === null ? `holds with ${figure(verdict.rate)}` : `fails, limited by the ${limit}`,
    `p50 ${ms(p50Ms)}, p99 ${ms(p99Ms)}, max ${ms(maxMs)} ms`,
    `throttled ${measured.throttledMs.map(ms).join(' / ')} ms`,
    `source ${ms(measured.lateMs)} ms late`,
  ];
  console.error(`  ${load.lifetime}, ${figure(load.rate)} a second: ${parts.join('; ')}`);
  return verdict;
}
