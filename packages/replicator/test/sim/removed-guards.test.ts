import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Swarm } from 'raft-ts/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CompiledSources } from '../../../raft-ts/test/sim/compiled-sources.ts';
import { removedGuards } from './removed-guards.ts';

let sources: CompiledSources;
beforeAll(async () => {
  sources = await CompiledSources.make(join(import.meta.dirname, '../..'), ['src', 'sim']);
}, 120_000);
afterAll(() => sources.remove());

it.each(removedGuards)(
  'the simulator fails without this: $guard',
  async ({ guard, patches, found, firstSeed = 1 }) => {
    const options = {
      firstSeed,
      seeds: 3_000,
      minutes: null,
      workers: availableParallelism(),
    };
    const worker = sources.url('sim/sim-worker.ts');
    const { failures } = await sources.withPatches(patches, () =>
      new Swarm(options, { worker }).run(),
    );
    console.log(`${guard}: seed ${failures[0]?.seed}: ${failures[0]?.message}`);
    expect(failures[0]?.message).toMatch(found);
  },
);
