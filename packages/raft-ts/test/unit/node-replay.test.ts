import { expect, it } from 'vitest';
import { RaftNode } from '../../src/node/raft-node.ts';
import {
  awaitLeader,
  closeCluster,
  LocalNetwork,
  openCluster,
  Recorder,
} from './node-local-cluster.ts';

it('a member without a quorum applies its log up to `committed`, if it has that very entry', async () => {
  const cluster = await openCluster(['a', 'b'], new LocalNetwork());
  const id = await awaitLeader(cluster);
  const { node, store, machine } = cluster.get(id)!;
  for (const value of [1, 2, 3]) await node.propose(Uint8Array.of(value));
  await closeCluster(cluster);
  const valuesAfterOpening = async (committed) => {
    const stateMachine = new Recorder();
    const alone = await RaftNode.open(
      { id, members: { a: 'a:1', b: 'b:1' } },
      { store, transport: new LocalNetwork().transport(id), stateMachine, committed },
    );
    await alone.close();
    return stateMachine.applied.filter(({ data }) => data.length === 1).map(({ data }) => data[0]);
  };
  const { index, term } = machine.applied.at(-2)!;
  expect(await valuesAfterOpening(null)).toEqual([]);
  expect(await valuesAfterOpening({ index, term: term + 1 })).toEqual([]);
  expect(await valuesAfterOpening({ index: index + 9, term })).toEqual([]);
  expect(await valuesAfterOpening({ index, term })).toEqual([1, 2]);
});
