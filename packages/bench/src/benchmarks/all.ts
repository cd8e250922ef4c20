import type { Benchmark } from '../benchmark.ts';
import { burst } from './burst.ts';
import { capacity } from './capacity.ts';
import { commands } from './commands.ts';
import { connect, crash } from './connect.ts';
import { delay } from './delay.ts';
import { forwarding, forwardingBesideCommands, forwardingWithFastFailover } from './forwarding.ts';
import { idle } from './idle.ts';
import { large } from './large.ts';
import { lone } from './lone.ts';
import { mix, packets } from './packets.ts';
import { paths } from './paths.ts';
import { pause } from './pause.ts';
import { rate } from './rate.ts';
import { recovery } from './recovery.ts';
import { restore } from './restore.ts';
import { routed } from './routed.ts';
import { rules } from './rules.ts';
import { sets } from './sets.ts';
import { steering } from './steering.ts';
import { takeover } from './takeover.ts';
import { transfer } from './transfer.ts';

/** In the order of the page. The name `all` runs these. */
export const benchmarks: readonly Benchmark[] = [
  capacity,
  recovery,
  forwarding,
  packets,
  mix,
  idle,
  delay,
  rate,
  burst,
  connect,
  pause,
  large,
  lone,
];

/** They only print their figures. */
export const unpublished: readonly Benchmark[] = [
  forwardingBesideCommands,
  forwardingWithFastFailover,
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
