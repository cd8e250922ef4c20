import { rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import {
  freeAddresses,
  leaderOf,
  type Member,
  newDirectory,
  promoted,
  start,
  stop,
  untilEqual,
} from './tcp-members.ts';

const ids = ['a', 'b', 'c'];

it('B28 wiped member: refused until it was removed and added again, and level only then', async () => {
  const directory = newDirectory();
  const addresses = await freeAddresses(ids);
  const all = await Promise.all(ids.map((id) => start(id, directory, addresses)));
  const leader = await leaderOf(all);
  await leader.node.propose(Buffer.from('one'));
  await untilEqual(all, 1);
  const victim = all.find((member) => member !== leader)!;
  const { id } = victim.node;
  await stop(victim);
  rmSync(path.join(directory, id), { recursive: true });

  const wiped = await start(id, directory, addresses);
  while (wiped.refused.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  for (const refusal of wiped.refused) {
    expect(refusal).toMatchObject({ by: 'peer', reason: 'incarnation' });
  }
  await leader.node.propose(Buffer.from('two'));
  expect(wiped.store.lastIndex).toBe(0);
  expect(wiped.node.status()).toMatchObject({ term: 0, leader: null });

  await leader.node.removeMember(id);
  // It is trusted again, but it is nobody: it gets nothing before it is added.
  await leader.node.addLearner(id, addresses[id]!);
  await promoted(leader, id);
  const rest = all.filter((member) => member !== victim);
  await untilEqual([...rest, wiped], 2);
  expect(leader.node.status().config.voters).toHaveLength(3);

  // The new directory is now the one that must stay.
  await stop(wiped);
  rmSync(path.join(directory, id), { recursive: true });
  const again = await start(id, directory, addresses);
  while (again.refused.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  expect(again.refused[0]).toMatchObject({ by: 'peer', reason: 'incarnation' });
}, 60_000);

it('B28 a member that was away while another one was replaced takes the new one', {
  tags: ['long'],
  timeout: 60_000,
}, async () => {
  const directory = newDirectory();
  const addresses = await freeAddresses(['a', 'b', 'c', 'd']);
  const all = await Promise.all(
    Object.keys(addresses).map((id) => start(id, directory, addresses)),
  );
  const leader = await leaderOf(all);
  await leader.node.propose(Buffer.from('one'));
  await untilEqual(all, 1);
  const [away, replaced, other] = all.filter((member) => member !== leader) as [
    Member,
    Member,
    Member,
  ];
  const { id } = replaced.node;
  await stop(away);

  await leader.node.removeMember(id);
  await stop(replaced);
  rmSync(path.join(directory, id), { recursive: true });
  const successor = await start(id, directory, addresses);
  await leader.node.addLearner(id, addresses[id]!);
  await promoted(leader, id);

  const back = await start(away.node.id, directory, addresses);
  await untilEqual([leader, other, successor, back], 1);
  const reaches = (from: Member, to: Member): boolean =>
    from.node.status().members.some((peer) => peer.id === to.node.id && peer.reachable);
  while (!reaches(back, successor) || !reaches(successor, back)) {
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
});
