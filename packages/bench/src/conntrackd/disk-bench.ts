import { tmpdir } from 'node:os';
import { Cluster, Disk } from '@raftwall/lab';
import { costedMs } from '../load/flow-cost.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { parseRuns } from '../load/runs.ts';
import { namespaceOf } from '../many-flows/crowded-cluster.ts';
import { reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';

const flowsPerSecond = 500;
const warmUpMs = 5_000;
const dayMs = 86_400_000;

/** Bytes that a member writes to its disk in mode `async`. conntrackd writes none. */
export async function benchDisk(args: readonly string[]): Promise<void> {
  const runs = parseRuns('disk', args);
  const machine = machineFacts(tmpdir());
  const [device, log]: [number[], number[]] = [[], []];
  const cluster = await Cluster.create();
  let traffic: FlowTraffic | null = null;
  try {
    const disks = await Disk.mountAll(cluster);
    await cluster.start();
    const active = await cluster.waitActive();
    const source = new FlowTraffic(namespaceOf(active));
    traffic = source;
    const load = (ms: number): Promise<unknown> =>
      source.create({ flowsPerSecond, flows: (flowsPerSecond * ms) / 1000, isClosing: true });
    const logBytes = async (): Promise<number> =>
      Number(
        /^raftwall_log_written_bytes_total\S* (\d+)$/m.exec(await active.raftwall.metrics())![1],
      );
    await load(warmUpMs);
    for (let run = 0; run < runs; run += 1) {
      await source.finish();
      const [before, logBefore] = [disks.map((disk) => disk.bytesWritten), await logBytes()];
      const startMs = performance.now();
      await load(costedMs);
      const perDay = dayMs / (performance.now() - startMs) / 1e9;
      device.push(perDay * Math.max(...disks.map((disk, at) => disk.bytesWritten - before[at]!)));
      log.push(perDay * ((await logBytes()) - logBefore));
      console.error(`run ${run + 1} of ${runs}: ${device.at(-1)} and ${log.at(-1)} GB a day`);
    }
  } finally {
    await traffic?.end();
    cluster.remove();
  }
  const unit = 'GB/day';
  reportFigures({
    ...{ name: 'disk', title: `Disk writes at ${flowsPerSecond} flows a second`, machine },
    rows: [
      { what: 'all writes', unit, values: device.map((it, run) => it + log[run]!), max: 5 },
      { what: 'measured on the block device', unit, values: device },
      { what: 'bytes of the log', unit, values: log },
    ],
    notes: [
      `Each firewall has its own ext4 on a loop device, with blocks of 4 KiB. A run takes ${costedMs / 1000} s and has one checkpoint. The busiest device counts.`,
      'Each segment of the log is filled with zeros before its use. That happens about twice an hour, so the bytes of the log are added once more.',
      'The load is that of the benchmark `conntrackd`.',
    ],
  });
}
