import type { Firewall } from '@raftwall/lab';
import type { Benchmark, Options, Row, Sample, Side } from '../benchmark.ts';
import { unprotectedFlows } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { connectRound, openingsPerSecond, openTraffic } from '../lab/openings.ts';

const titles: Readonly<Record<string, string>> = {
  standby: 'one of three is down',
  pair: 'one of two is down',
  promotion: 'just after a promotion',
};

export const down: Benchmark = {
  name: 'down',
  title: 'Connect time with a member down',
  method: `The same load. The third round has all members up, and then one loses power. If that is a standby, the second round after it counts, about 3 s later.
If it is the MASTER, the round begins as soon as the next node is active. The last firewall of a pair has no standby, so it cannot protect a flow.`,
  rows: Object.entries(titles).flatMap(([name, title]): Row[] => [
    { key: `${name}.p50`, side: 'sync', title: `${title}: p50, ms` },
    { key: `${name}.p99`, side: 'sync', title: `${title}: p99, ms` },
    { key: `${name}.ratio`, side: 'sync', title: `${title}: p50 / that with all up` },
    {
      key: `${name}.unprotected`,
      side: 'sync',
      title: `${title}: released unprotected, all runs`,
      isTotal: true,
    },
  ]),
  sides: ['sync'],
  optionalSides: ['release'],
  cases: Object.keys(titles),
  settings: ['rate', 'seconds'],
  measure,
};

async function measure(side: Side, options: Options): Promise<Sample> {
  const sample: Sample = {};
  for (const name of options.cases) {
    const cluster = { firewalls: name === 'pair' ? 2 : 3, replicationModes: { default: 'sync' } };
    const figures = await Lab.use(side, { ...options, cluster }, (lab) =>
      measureCase(lab, name, options),
    );
    for (const [key, value] of Object.entries(figures)) sample[`${name}.${key}`] = value;
  }
  return sample;
}

async function measureCase(lab: Lab, name: string, options: Options): Promise<Sample> {
  const { rate = openingsPerSecond, seconds = 2 } = options;
  const traffic = await openTraffic(lab);
  const round = async (active: Firewall): Promise<Sample> => {
    const before = await active.raftwall.status();
    const { established, connectMs } = await connectRound(traffic, rate, seconds);
    const after = await active.raftwall.status();
    if (lab.cluster.holder !== active) throw new Error(`${active.id} lost the VIPs in a round.`);
    return {
      p50: connectMs.p50,
      p99: connectMs.p99,
      unopened: rate * seconds - established,
      unprotected: unprotectedFlows(after) - unprotectedFlows(before),
      logEntries: after.commitIndex - before.commitIndex,
    };
  };
  await connectRound(traffic, rate, seconds);
  await connectRound(traffic, rate, seconds);
  const up = await round(lab.active);
  const sample: Sample = { upP50: up['p50']!, upP99: up['p99']!, upLogEntries: up['logEntries']! };

  let { active } = lab;
  if (name === 'promotion') {
    await lab.failOver();
    active = await lab.cluster.waitActive();
  } else {
    await lab.standbys.at(-1)!.powerLoss();
    sample['firstP50'] = (await connectRound(traffic, rate, seconds)).connectMs.p50;
  }
  const { value } = await lab.observe(`down-${name}`, () => round(active));
  return { ...sample, ...value, ratio: value['p50']! / up['p50']! };
}
