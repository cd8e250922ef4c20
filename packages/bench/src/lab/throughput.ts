import { plan, waitFor } from '@raftwall/lab';
import type { Lab } from './lab.ts';

const port = 5_201;

/** It exits with the lab. */
export async function startThroughputServer({ cluster: { topology } }: Lab): Promise<void> {
  topology.hostB.spawn('iperf3', ['--server', '--port', `${port}`], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const listener = async (): Promise<string | null> =>
    (await topology.hostB.exec('ss', ['-Hltn', `sport = :${port}`])) || null;
  await waitFor('iperf3 listens', listener, { timeoutMs: 10_000 });
}

/** Of one TCP stream through the firewall, as the server has received it. */
export async function gigabitsPerSecond(
  { cluster: { topology } }: Lab,
  seconds: number,
): Promise<number> {
  const args = ['--client', plan.hostB, '--port', `${port}`, '--time', `${seconds}`, '--json'];
  const report = await topology.hostA.exec('iperf3', args, { timeoutMs: 1_000 * (seconds + 30) });
  return JSON.parse(report).end.sum_received.bits_per_second / 1e9;
}
