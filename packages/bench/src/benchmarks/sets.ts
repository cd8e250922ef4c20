import { setTimeout as sleep } from 'node:timers/promises';
import { type Firewall, waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { churn, drain } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { probeLatency } from '../load/flow-traffic.ts';
import { median } from '../report/statistics.ts';

const additions = 5;
const rules = `table inet bench {
  set added { type ipv4_addr; timeout 1h; }
  set polled { type ipv4_addr; flags dynamic; timeout 1h; size 200000; }
  chain fill { type filter hook output priority 0; udp dport 9 add @polled { ip daddr }; }
}`;
const kinds = {
  added: {
    option: { nft: 'inet bench added' },
    add: (address: string): string => `nft add element inet bench added { ${address} }`,
    fill: "sed 's/.*/add element inet bench added { & }/' | nft -f -",
  },
  polled: {
    option: { nft: 'inet bench polled' },
    add: (address: string): string => `echo >/dev/udp/${address}/9`,
    fill: "sed 's/.*/add element inet bench polled { & }/' | nft -f -",
  },
  ipset: {
    option: { ipset: 'bench' },
    add: (address: string): string => `ipset add bench ${address}`,
    fill: "sed 's/^/add bench /' | ipset restore",
  },
} as const;
type Kind = keyof typeof kinds;

export const sets: Benchmark = {
  name: 'sets',
  title: 'Replicated sets',
  method: `One set with timeouts is replicated at a time. A delay is the longest of ${additions}, from the start of the command until both standbys have written the element, as their
status shows. CPU is that of the whole daemon over at least two polls, less its idle CPU without sets. The runs share one cluster, and one measurement of the CPU.
The flows' delay is measured once for 3 s, as above but without other flows.`,
  rows: [
    { key: 'addedMs', title: '10,000 elements: nft adds one, ms' },
    { key: 'polledMs', title: '10,000 elements: a packet adds one, ms' },
    { key: 'ipsetMs', title: '10,000 elements: ipset adds one, ms' },
    { key: 'polledCpu', title: '100,000 elements, nftables: % of a core' },
    { key: 'polledSeconds', title: '100,000 elements, nftables: time between polls, s' },
    { key: 'ipsetCpu', title: '100,000 elements, ipset: % of a core' },
    { key: 'ipsetSeconds', title: '100,000 elements, ipset: time between polls, s' },
    { key: 'quietP99', title: 'delay of flows, p99, ms' },
    { key: 'busyP99', title: 'the same while an ipset gets 90,000 elements' },
  ],
  sides: ['raftwall'],
  settings: [],
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, options)),
};

async function measure(lab: Lab, { runs }: Options): Promise<Sample[]> {
  const samples = Array.from({ length: runs }, (): Sample => ({}));
  for (const it of lab.cluster.firewalls)
    await shell(it, `nft '${rules}'; ipset create bench hash:ip timeout 3600 maxelem 200000`);
  const shared: Sample = {};
  for (const kind of Object.keys(kinds) as Kind[]) {
    await replicate(lab, [kinds[kind].option]);
    await fill(lab, kind, 0, 10_000);
    let count = 10_000;
    for (const sample of samples) {
      const delays: number[] = [];
      while (delays.length < additions) delays.push(await delayMs(lab, kind, ++count));
      sample[`${kind}Ms`] = Math.max(...delays);
    }
    if (kind === 'added') continue;
    if (kind === 'ipset') {
      await churn(lab, 5_000, 3);
      await drain(lab);
      shared['quietP99'] = await flowDelayMs(lab);
      [shared['busyP99']] = await Promise.all([flowDelayMs(lab), fill(lab, kind, count, 100_000)]);
    } else await fill(lab, kind, count, 100_000);
    for (const _ of ['warm-up', 'pace']) await lab.active.raftwall.command(['verify']);
    const pollMs = median(
      await Promise.all(lab.cluster.firewalls.map(async (it) => (await statusOf(it))?.pollMs ?? 0)),
    );
    // Between two polls, so that the window has a whole number of them.
    await sleep(pollMs / 4);
    shared[`${kind}Cpu`] = await cpuPercent(
      lab,
      kind,
      pollMs * Math.max(2, Math.ceil(20_000 / pollMs)),
    );
    shared[`${kind}Seconds`] = pollMs / 1000;
  }
  await replicate(lab, []);
  await sleep(3_000);
  const idle = await cpuPercent(lab, 'idle', 15_000);
  lab.assertNoFailover();
  return samples.map((it) => ({
    ...it,
    ...shared,
    idle,
    polledCpu: shared['polledCpu']! - idle,
    ipsetCpu: shared['ipsetCpu']! - idle,
  }));
}

async function flowDelayMs({ active, standbys }: Lab): Promise<number> {
  const paths = { active: namespaceOf(active), standby: namespaceOf(standbys[0]!) };
  return (await probeLatency(paths, 3_000)).p99Ms;
}

async function cpuPercent(lab: Lab, label: string, ms: number): Promise<number> {
  const { activeUs, standbyUs } = await lab.observe(label, () => sleep(ms));
  return (activeUs + 2 * standbyUs) / 3 / ms / 10;
}

async function replicate({ active }: Lab, list: readonly object[]): Promise<void> {
  const file = `${active.directory}/sets.json`;
  await shell(active, `echo '${JSON.stringify({ sets: list })}' >${file}`);
  await active.raftwall.command(['config', 'apply', file]);
}

async function fill(lab: Lab, kind: Kind, from: number, to: number): Promise<void> {
  const input = Array.from({ length: to - from }, (_, at) => `${addressOf(from + at + 1)}\n`).join(
    '',
  );
  await lab.active.namespace.exec('bash', ['-ec', kinds[kind].fill], { input });
  await arrival(lab, to, 500);
}

async function delayMs(lab: Lab, kind: Kind, count: number): Promise<number> {
  await sleep(200 * Math.random());
  const startMs = performance.now();
  await shell(lab.active, kinds[kind].add(addressOf(count)));
  await arrival(lab, count, 20);
  return performance.now() - startMs;
}

async function arrival({ standbys }: Lab, count: number, intervalMs: number): Promise<void> {
  const hasAll = async (): Promise<true | null> =>
    (await Promise.all(standbys.map(statusOf))).every((it) => it?.elements === count) || null;
  await waitFor(`the standbys have ${count} elements`, hasAll, { intervalMs, timeoutMs: 90_000 });
}

async function statusOf({
  raftwall,
}: Firewall): Promise<{ elements: number; pollMs: number | null } | undefined> {
  return JSON.parse(await raftwall.read('/v1/status')).sets[0];
}

function addressOf(number: number): string {
  return `127.${number >> 16}.${(number >> 8) & 255}.${number & 255}`;
}

function shell({ namespace }: Firewall, script: string): Promise<string> {
  return namespace.exec('bash', ['-ec', script]);
}
