import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type Firewall, reniceThreads, waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { openStream, streamRule } from '../lab/stream.ts';
import { repliedFlows } from '../load/flow-set.ts';

const tableFlows = 100_000;
/** Those of ready firewalls, because the priority is part of a standby's wait. */
const priorities = [250, 222, 194];

export const pause: Benchmark = {
  name: 'pause',
  title: 'Fast failover',
  method: `Three firewalls with \`vrrp.fastFailover\` hold 100,000 flows. A server sends a UDP datagram every millisecond through SNAT. The MASTER loses power, and the
pause is the longest silence at the client. Then it boots and takes the VIPs back. The control is keepalived alone, with the same timing and priorities and no rules.`,
  rows: [
    { key: 'pause', title: 'pause, ms' },
    { key: 'alone', title: 'pause with keepalived alone, ms' },
    { key: 'ratio', title: 'raftwall / keepalived alone' },
    {
      key: 'rivals',
      title: 'both standbys took the VIPs, all runs',
      isTotal: true,
    },
    { key: 'lost', title: 'flows lost, all runs', isTotal: true },
  ],
  sides: ['raftwall'],
  optionalSides: ['release'],
  settings: ['flows'],
  runs: 10,
  flows: tableFlows,
  async measure(side, options) {
    const control = await withoutRaftwall(options);
    return (await withRaftwall(side, options)).map((sample, run) => {
      const alone = control[run]!['pause']!;
      return { ...sample, alone, ratio: sample['pause']! / alone };
    });
  },
};

function withRaftwall(side: Side, options: Options): Promise<Sample[]> {
  const cluster = { fastFailover: true, rules: { extra: [streamRule] } };
  return Lab.use(side, { ...options, cluster }, async (lab) => {
    const expected = await fill(lab, options.flows ?? tableFlows);
    return powerLosses(lab.cluster, options.runs, async (booted) => {
      const lost = expected.missingIn(await repliedFlows(namespaceOf(lab.cluster.holder!)));
      booted.startRaftwall();
      booted.startKeepalived();
      await lab.cluster.waitReady();
      reniceThreads(booted);
      await booted.keepalived.waitForState('MASTER');
      await lab.finishFailover();
      return { lost };
    });
  });
}

async function withoutRaftwall({ runs }: Options): Promise<Sample[]> {
  const cluster = await Cluster.create({ fastFailover: true, replication: false });
  const start = async (firewall: Firewall): Promise<Sample> => {
    await firewall.namespace.exec('nft', ['flush ruleset']);
    firewall.startKeepalived(priorities[firewall.index - 1]);
    return {};
  };
  try {
    for (const firewall of cluster.firewalls) await start(firewall);
    return await powerLosses(cluster, runs, start);
  } finally {
    cluster.remove();
  }
}

/** @param start Starts the daemons of the first firewall after its boot. */
async function powerLosses(
  cluster: Cluster,
  runs: number,
  start: (booted: Firewall) => Promise<Sample>,
): Promise<Sample[]> {
  const first = cluster.firewalls[0]!;
  const takers = new Set<Firewall>();
  for (const it of cluster.firewalls) it.on('virtualAddress', (has) => has && takers.add(it));
  const isHome = (): true | null =>
    cluster.firewalls.every((it) => it.holdsVirtualAddress === (it === first)) || null;
  await waitFor('the first firewall has the VIPs', isHome);
  const takePauseMs = await openStream(cluster);
  const samples: Sample[] = [];
  while (samples.length < runs) {
    await sleep(500);
    takers.clear();
    await takePauseMs();
    await first.powerLoss();
    await sleep(1_000);
    const pauseMs = await takePauseMs();
    const rivals = takers.size - 1;
    await first.powerOn();
    samples.push({ pause: pauseMs, rivals, ...(await start(first)) });
    await waitFor('the first firewall has the VIPs again', isHome);
  }
  return samples;
}
