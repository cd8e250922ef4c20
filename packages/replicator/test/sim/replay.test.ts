import { expect, it } from 'vitest';
import { traceOfProcess } from '../../../raft-ts/test/sim/replay.ts';
import { testSize } from '../../../raft-ts/test/size.ts';
import { runSeed } from '../../sim/dist/sim/seeds.js';
import { siteKinds } from '../../sim/site-kinds.ts';

const program = new URL('../../sim/dist/sim/simulate.js', import.meta.url);
const sites = testSize === 'gate' ? ['sync-mixed', 'hasty-steered'] : Object.keys(siteKinds);

// This process has run the earlier seeds, as a worker of a search has.
it.each(sites)('a seed of %s has the same trace and messages in a new process', async (site) => {
  const trace: string[] = [];
  const [replayed] = await Promise.all([
    traceOfProcess(program, ['--site', site, '--seed', '2']),
    runSeed(site, 2, (line) => trace.push(line)),
  ]);
  // A cluster of one member sends no message.
  const checksum = trace.some((line) => / fw2 /.test(line)) ? /messages: [1-9]/ : /messages: 0/;
  expect(trace.join('\n')).toContain('raftwalld creates');
  expect(trace.at(-1)).toMatch(checksum);
  expect(replayed).toEqual(trace);
});
