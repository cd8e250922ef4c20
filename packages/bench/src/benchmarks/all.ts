import type { Benchmark } from '../benchmark.ts';
import { burst } from './burst.ts';
import { connect, crash } from './connect.ts';
import { cpu } from './cpu.ts';
import { disk } from './disk.ts';
import { idle } from './idle.ts';
import { large } from './large.ts';
import { mix, packets } from './packets.ts';
import { pause } from './pause.ts';
import { rate } from './rate.ts';
import { restore } from './restore.ts';
import { routed } from './routed.ts';
import { sets } from './sets.ts';
import { steering } from './steering.ts';
import { takeover } from './takeover.ts';
import { wrk } from './wrk.ts';

/** The name `all` runs these. */
export const mainBenchmarks: readonly Benchmark[] = [
  cpu,
  rate,
  burst,
  wrk,
  connect,
  crash,
  idle,
  disk,
  large,
];

/** In the order of the page. */
export const benchmarks: readonly Benchmark[] = [
  ...mainBenchmarks,
  takeover,
  pause,
  restore,
  steering,
  routed,
  sets,
];

/** They only print their figures. */
export const unpublished: readonly Benchmark[] = [packets, mix];
