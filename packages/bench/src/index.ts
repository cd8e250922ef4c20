import { benchApi } from './api-bench.ts';
import { benchCheckpoint } from './checkpoint-bench.ts';
import { benchChecks } from './checks-bench.ts';
import { benchCli } from './cli-bench.ts';
import { benchCodec } from './codec-bench.ts';
import { benchBurst } from './conntrackd/burst-bench.ts';
import { benchConntrackd } from './conntrackd/conntrackd-bench.ts';
import { benchCrash } from './conntrackd/crash-bench.ts';
import { benchDisk } from './conntrackd/disk-bench.ts';
import { benchIdle } from './conntrackd/idle-bench.ts';
import { benchRouted } from './conntrackd/routed-bench.ts';
import { benchShortFlows } from './conntrackd/short-flows-bench.ts';
import { benchTakeover } from './conntrackd/takeover-bench.ts';
import { benchEtcd } from './etcd/etcd-bench.ts';
import { benchJoin } from './many-flows/join-bench.ts';
import { benchKernelGrowth } from './many-flows/kernel-growth-bench.ts';
import { benchMemory } from './many-flows/memory-bench.ts';
import { benchRestart } from './many-flows/restart-bench.ts';
import { benchGrowth } from './pipeline/growth-bench.ts';
import { benchPipeline } from './pipeline/pipeline-bench.ts';
import { benchUpkeep } from './pipeline/upkeep-bench.ts';
import { benchRaft } from './raft-bench.ts';
import { checkRegressions, writeBaseline } from './regression/check.ts';
import { benchTable } from './table-bench.ts';

/** Each takes the options behind the names. */
const benches: Record<string, (options: readonly string[]) => void | Promise<void>> = {
  api: benchApi,
  baseline: writeBaseline,
  burst: benchBurst,
  check: checkRegressions,
  checkpoint: benchCheckpoint,
  checks: benchChecks,
  cli: benchCli,
  codec: benchCodec,
  conntrackd: benchConntrackd,
  crash: benchCrash,
  disk: benchDisk,
  etcd: benchEtcd,
  idle: benchIdle,
  join: benchJoin,
  'kernel-growth': benchKernelGrowth,
  memory: benchMemory,
  growth: benchGrowth,
  pipeline: benchPipeline,
  raft: benchRaft,
  restart: benchRestart,
  routed: benchRouted,
  'short-flows': benchShortFlows,
  table: benchTable,
  takeover: benchTakeover,
  upkeep: benchUpkeep,
};
const args = process.argv.slice(2);
const firstOption = args.findIndex((arg) => arg.startsWith('--'));
const names = firstOption < 0 ? args : args.slice(0, firstOption);
const options = args.slice(names.length);
const unknown = names.filter((name) => !benches[name]);
if (names.length === 0 || unknown.length > 0) {
  console.error(`usage: npm run bench -w bench -- ${Object.keys(benches).join('|')} [options]`);
  process.exitCode = 2;
} else for (const name of names) await benches[name]!(options);
