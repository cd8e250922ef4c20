import { afterAll, beforeAll, it } from 'vitest';
import { brokenRules } from './broken-rules.ts';
import { CompiledSources } from './compiled-sources.ts';
import { DefectSearch } from './defect-search.ts';

let search: DefectSearch;
beforeAll(async () => {
  search = new DefectSearch(await CompiledSources.make(), 'testing/sim-worker.ts');
}, 300_000);
afterAll(() => search.close());

it.each(brokenRules)('the simulator finds a broken rule: $rule', (broken) =>
  search.expectFound(broken.rule, broken),
);
