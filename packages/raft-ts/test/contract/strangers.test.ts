import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Member as BareNode } from '../unit/transport/pair.ts';
import {
  clusterId,
  freeAddresses,
  leaderOf,
  type Member,
  newDirectory,
  promoted,
  start,
  stop,
  untilEqual,
} from './tcp-members.ts';

const highTerm = 1_000;

/** Starts a, b and c. d has an address too. */
async function threeMembers() {
  const directory = newDirectory();
  const founders = await freeAddresses(['a', 'b', 'c']);
  const addresses = { ...founders, ...(await freeAddresses(['d'])) };
  const run = (id: string, known = founders) => start(id, directory, addresses, known, 'default');
  const all = await Promise.all(Object.keys(founders).map((id) => run(id)));
  const leader = await leaderOf(all);
  await leader.node.propose(Buffer.from('one'));
  await untilEqual(all, 1);
  const [second, third] = all.filter((it) => it !== leader) as [Member, Member];
  return { addresses, run, leader, second, third };
}

/** A node that keeps sending heartbeats, vote requests and direct messages. */
async function pretender(
  from: string,
  ownJoinedAt: number,
  to: string,
  address: string,
): Promise<BareNode> {
  const node = new BareNode(from, { clusterId });
  const { transport } = await node.start();
  transport.setStrangerPolicy?.({ ownJoinedAt, admits: () => true });
  transport.setPeers(new Map([[to, address]]));
  const head = { from, to, term: highTerm };
  const timer = setInterval(() => {
    transport.send({ kind: 'heartbeat', ...head, commit: 0, readRound: 0 });
    transport.send({ kind: 'vote', ...head, lastIndex: 99, lastTerm: 99, transfer: true });
    transport.send({ kind: 'direct', from, to, data: Buffer.from('flow') });
  }, 20);
  onTestFinished(() => {
    clearInterval(timer);
    return transport.stop();
  });
  return node;
}

it('A3 a removed member and a node that never joined are refused, with and without a quorum', async () => {
  const { addresses, leader, second, third } = await threeMembers();
  await leader.node.removeMember(third.node.id);
  await stop(third);
  const { node, refused } = leader;
  const direct: string[] = [];
  node.on('direct', (from) => direct.push(from));
  const target = [node.id, addresses[node.id]!] as const;
  const removed = await pretender(third.node.id, 0, ...target);
  const neverJoined = await pretender('x', 1, ...target);
  const liar = await pretender('y', 99, ...target);
  await expect
    .poll(() => [removed, neverJoined, liar].map((it) => it.refused[0]?.reason))
    .toEqual(['not-member', 'not-member', 'not-member']);
  expect(refused).toContainEqual(expect.objectContaining({ peer: 'x', reason: 'not-member' }));

  await Promise.all([liar.transport.stop(), stop(second)]);
  await expect.poll(() => node.status().quorum).toBe(false);
  // Longer than a member waits for a leader that it knows.
  await sleep(2_300);
  expect(node.status().term).toBeLessThan(highTerm);

  // This one cannot be told from a member that was added later. Only the log can make it a member.
  await pretender('y', 99, ...target);
  await expect.poll(() => node.status().leader).toBe('y');
  await sleep(100);
  expect(direct).toEqual([]);
});

it('A3 a member that missed the changes elects a node that it does not know, and catches up', {
  tags: ['long'],
}, async () => {
  const { addresses, run, leader, second, third } = await threeMembers();
  await stop(third);
  // It does not know the leader either.
  const added = await run('d', { [third.node.id]: addresses[third.node.id]! });
  await leader.node.addLearner('d', addresses.d!);
  await promoted(leader, 'd');
  await leader.node.removeMember(second.node.id);
  await leader.node.propose(Buffer.from('two'));
  await Promise.all([stop(leader), stop(second)]);

  const back = await run(third.node.id);
  await untilEqual([added, back], 2);
  expect(back.node.status().config.voters).toContain('d');
});
