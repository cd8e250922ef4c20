import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { type Cluster, type Firewall, tableDifferences, waitFor } from '../../src/index.ts';
import { kernelDigest } from './kernel-digest.ts';

const SCRIPT = fileURLToPath(new URL('./churn.mjs', import.meta.url));
/** Until kernels and tables agree behind a load that took all of the CPU. */
export const AGREEMENT_MS = 600_000;
/** Source of all flows that {@link churn} makes. */
export const CHURN_SOURCE = '10.60.0.1';

export interface ChurnOptions {
  readonly perSecond: number;
  readonly seconds: number;
  /** How long a flow lives; 0: until the end. */
  readonly lifeMs: number;
  /** Number of the first flow; flows of equal numbers have equal tuples. Default 0. */
  readonly first?: number;
  /** Flows that nobody answers, as a flood from forged sources makes them. */
  readonly unreplied?: boolean;
  /** Entries that check TCP windows, as those of packets do. Otherwise they are liberal, like a standby's copies. */
  readonly strict?: boolean;
}

/** Makes and ends flows in a firewall's kernel. @returns how many it made, and ended by itself */
export async function churn(
  firewall: Firewall,
  { perSecond, seconds, lifeMs, first = 0, unreplied = false, strict = false }: ChurnOptions,
): Promise<{ made: number; ended: number }> {
  const args = [SCRIPT, String(perSecond), String(seconds), String(lifeMs), String(first)];
  if (unreplied) args.push('unreplied');
  if (strict) args.push('strict');
  const child = firewall.namespace.spawn(process.execPath, args, {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let text = '';
  child.stdout!.on('data', (chunk) => {
    text += chunk;
  });
  await once(child, 'close');
  expect(text, 'the churn has ended too early').toMatch(/^\{.*\}\n$/);
  return JSON.parse(text);
}

/** Of sessions and members beside the flows of a churn, in one kernel. */
const OTHER_FLOWS_MAX = 500;
/** Up to so many flows, differences are shown one by one. */
const SHOWN_FLOWS_MAX = 100_000;
const VERIFY_MS = 180_000;

/** Waits until the kernels agree on the flows of the churn, and the tables on the number of all flows. */
export async function allAgree(cluster: Cluster, timeoutMs: number): Promise<void> {
  await waitFor(
    'kernels and tables agree',
    async () => {
      await equallyMany(cluster);
      await equalKernels(cluster);
      // The tables have been equal before and after what the kernels were found to have.
      return equallyMany(cluster);
    },
    { timeoutMs, intervalMs: 250 },
  );
}

/** @throws {Error} If the tables are not equally large, or larger than a kernel, or much smaller. */
async function equallyMany(cluster: Cluster): Promise<true> {
  const all = await cluster.statuses();
  const sizes = [...all.values()].map(({ flows }) => flows);
  const kernels = await Promise.all(cluster.powered.map((one) => one.kernelFlowCount()));
  const isEqual = all.size === cluster.powered.length && new Set(sizes).size === 1;
  const isNear = kernels.every((n) => n >= sizes[0]! && n <= sizes[0]! + OTHER_FLOWS_MAX);
  if (isEqual && isNear) return true;
  throw new Error(`tables ${sizes}, kernels ${kernels}`);
}

/** @throws {Error} If they have other flows of the churn than the kernel of the holder. */
async function equalKernels(cluster: Cluster): Promise<void> {
  const digests: string[] = [];
  for (const { namespace } of cluster.powered)
    digests.push(await kernelDigest(namespace, CHURN_SOURCE));
  if (new Set(digests).size === 1) return;
  const isShown = digests.every((digest) => Number.parseInt(digest, 10) <= SHOWN_FLOWS_MAX);
  const shown = isShown ? await tableDifferences(cluster, CHURN_SOURCE) : [];
  throw new Error(`kernels ${digests.join('; ')}\n${shown.slice(0, 6).join('\n')}`);
}

/** Each kernel against its table flow by flow, and the tables against one another at one log index. */
export async function expectVerified(cluster: Cluster): Promise<void> {
  const { raftwall } = cluster.holder!;
  const report = JSON.parse(await raftwall.command(['verify', '--json'], VERIFY_MS));
  expect(report).toMatchObject({ equal: true, nodes: cluster.powered.map(() => ({})) });
}
