import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Cluster } from '@raftwall/lab';
import { median } from './report/statistics.ts';

const RAFTWALL = fileURLToPath(new URL('../../cli/bin/raftwall', import.meta.url));
const CODE_CACHE = fileURLToPath(new URL('../../cli/scripts/code-cache.js', import.meta.url));
const run = promisify(execFile);
const pairs = 31;
/** Node.js would parse those certificates at every start, which inflates the bare time and flatters the ratio. */
const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env;
/** The most that a command may take, in starts of a bare Node.js. */
const ratioMax = 1.5;

/**
 * `cli [--socket PATH]`: the time of `raftwall --help` and `raftwall status` against `node -e 0`, as the median ratio of alternating
 * runs. Without options it starts a cluster of its own.
 */
export async function benchCli(options: readonly string[]): Promise<void> {
  // Another Node.js may have built the checkout.
  await run(process.execPath, [CODE_CACHE]);
  if (options.length > 0) return measure(options);
  await Cluster.use({}, async (cluster) => {
    await cluster.start();
    await measure(['--socket', cluster.firewall('fw2').raftwall.socket]);
  });
}

async function measure(options: readonly string[]): Promise<void> {
  for (const command of ['--help', 'status']) {
    const samples: { bareMs: number; ownMs: number }[] = [];
    for (let pair = 0; pair < pairs; pair += 1) {
      const bareMs = await timeMs(['-e', '0']);
      samples.push({ bareMs, ownMs: await timeMs([RAFTWALL, ...options, command]) });
    }
    const ratio = median(samples.map(({ bareMs, ownMs }) => ownMs / bareMs));
    const bareMs = median(samples.map((it) => it.bareMs)).toFixed(0);
    console.log(`raftwall ${command}: ${ratio.toFixed(2)} times node -e 0 (${bareMs} ms)`);
    if (ratio > ratioMax) process.exitCode = 1;
  }
}

async function timeMs(args: readonly string[]): Promise<number> {
  const startMs = performance.now();
  await run(process.execPath, args, { env });
  return performance.now() - startMs;
}
