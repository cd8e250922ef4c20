import { SetTable } from '@raftwall/replicator/sets';
import { expect, it } from 'vitest';
import { ReplicatedSets } from '../../src/sets/replicated-sets.ts';

it.each([
  [false, null],
  [true, expect.stringContaining('not all members run release 0.3.0')],
])('blames an older release only after the log is replayed: %s', async (isCaughtUp, error) => {
  const member = {
    isCaughtUp,
    options: { node: 'fw1', groups: [{ name: 'default' }] },
    dependencies: { state: { sets: new SetTable(), group: () => ({ node: null }) } },
  };
  const sets = new ReplicatedSets(
    { node: 'fw1', changesFile: '' },
    { member, log: { isAgreed: false, serve() {} }, documents: { serve() {} } },
  );
  // A stopped one starts no thread.
  await sets.stop();
  sets.watch(['ipset banned']);
  await sets.poll();
  expect(sets.status).toMatchObject([{ error }]);
});
