import type { Benchmark } from '../benchmark.ts';
import { burst } from './burst.ts';
import { capacity } from './capacity.ts';
import { commands } from './commands.ts';
import { connect, crash } from './connect.ts';
import { cpu } from './cpu.ts';
import { delay } from './delay.ts';
import { down } from './down.ts';
import { forwarding, forwardingBesideCommands } from './forwarding.ts';
import { idle } from './idle.ts';
import { large } from './large.ts';
import { lone } from './lone.ts';
import { oneSource } from './one-source.ts';
import { mix, packets } from './packets.ts';
import { paths } from './paths.ts';
import { pause } from './pause.ts';
import { rate } from './rate.ts';
import { recovery } from './recovery.ts';
import { restore } from './restore.ts';
import { routed } from './routed.ts';
import { rules } from './rules.ts';
import { sets } from './sets.ts';
import { start } from './start.ts';
import { steering } from './steering.ts';
import { takeover } from './takeover.ts';
import { transfer } from './transfer.ts';
import { wrk } from './wrk.ts';

/** In the order of the page. The name `all` runs these. */
export const benchmarks: readonly Benchmark[] = [
  capacity,
  recovery,
  packets,
  mix,
  idle,
  delay,
  rate,
  burst,
  oneSource,
  wrk,
  connect,
  down,
  pause,
  large,
  lone,
  start,
];

/** They only print their figures. */
export const unpublished: readonly Benchmark[] = [
  forwarding,
  forwardingBesideCommands,
  cpu,
  crash,
  takeover,
  transfer,
  restore,
  steering,
  routed,
  sets,
  rules,
  paths,
  commands,
];
