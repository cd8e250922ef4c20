import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { churn } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';

const daySeconds = 86_400;

export const disk: Benchmark = {
  name: 'disk',
  title: 'Disk writes',
  method: `Each firewall has its own ext4 on a loop device, and the busiest device counts. A run has 30 s of short flows and one checkpoint. The log's bytes are added
once more, because each segment is filled with zeros before its use. conntrackd writes nothing.
The log is compressed. The load has 131,072 servers but consecutive client ports, so a site with many clients or random NAT ports writes more.`,
  rows: [{ key: 'total', title: '500 flows/s, GB a day', goal: { max: 5 } }],
  sides: ['raftwall'],
  settings: ['rate', 'seconds'],
  measure: (side, options) =>
    Lab.use(side, { ...options, needsDisks: true }, (lab) => measure(lab, options)),
};

async function measure(lab: Lab, { runs, rate = 500, seconds = 30 }: Options): Promise<Sample[]> {
  const logBytes = async (): Promise<number> =>
    Number(
      /^raftwall_log_written_bytes_total\S* (\d+)$/m.exec(await lab.active.raftwall.metrics())![1],
    );
  const perDay = daySeconds / seconds / 1e9;
  const samples: Sample[] = [];
  await churn(lab, rate, Math.min(5, seconds));
  while (samples.length < runs) {
    await lab.traffic.finish();
    const [before, logBefore] = [lab.disks.map((it) => it.bytesWritten), await logBytes()];
    await lab.observe('disk', () => churn(lab, rate, seconds));
    const device = perDay * Math.max(...lab.disks.map((it, at) => it.bytesWritten - before[at]!));
    const log = perDay * ((await logBytes()) - logBefore);
    samples.push({ total: device + log, device, log });
  }
  return samples;
}
