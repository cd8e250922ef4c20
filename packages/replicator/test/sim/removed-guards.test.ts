import { join } from 'node:path';
import { afterAll, beforeAll, it } from 'vitest';
import { CompiledSources } from '../../../raft-ts/test/sim/compiled-sources.ts';
import { DefectSearch } from '../../../raft-ts/test/sim/defect-search.ts';
import { removedGuards } from './removed-guards.ts';

let search: DefectSearch;
beforeAll(async () => {
  const sources = await CompiledSources.make(join(import.meta.dirname, '../..'), ['src', 'sim']);
  search = new DefectSearch(sources, 'sim/sim-worker.ts');
}, 300_000);
afterAll(() => search.close());

it.each(removedGuards)('the simulator fails without this: $guard', ({ guard, site, ...defect }) =>
  search.expectFound(guard, { ...defect, scenario: site, seedsMax: 3_000 }),
);
