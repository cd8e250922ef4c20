import { describe, expect, it } from 'vitest';
import { ClockedCluster, type ClockedMember } from './clocked-cluster.ts';

/** The quorum and the unreachable members at each `contact` event. */
function record({ node }: ClockedMember): string[] {
  const seen: string[] = [];
  node.on('contact', () => {
    const { quorum, members } = node.status();
    const lost = members.filter(({ reachable }) => !reachable).map(({ id }) => id);
    seen.push([quorum ? 'quorum' : 'no quorum', ...lost].join(' -'));
  });
  return seen;
}

async function elected(): Promise<[ClockedCluster, ClockedMember, ClockedMember]> {
  const cluster = new ClockedCluster(['a', 'b', 'c']);
  const leader = await cluster.elect();
  await cluster.run(100);
  expect(leader.id).toBe('a');
  return [cluster, leader, cluster.get('c')];
}

describe('the event contact', () => {
  it('is not emitted while nothing changes', async () => {
    const [cluster, leader, follower] = await elected();
    const seen = [record(leader), record(follower)];
    await Promise.all([leader.node.propose(Uint8Array.of(1)), cluster.run(2000)]);
    expect(seen).toEqual([[], []]);
  });

  it('reports on the leader a member that is silent, its return, and the loss of the quorum', async () => {
    const [cluster, leader] = await elected();
    const seen = record(leader);
    cluster.drop = ({ from }) => from === 'c';
    await cluster.run(400);
    expect(seen).toEqual(['quorum -c']);
    cluster.drop = () => false;
    await cluster.run(100);
    expect(seen).toEqual(['quorum -c', 'quorum']);
    cluster.drop = () => true;
    await cluster.run(400);
    expect(seen.slice(2)).toEqual(['no quorum']);
  });

  it('reports on a follower a silent leader before any election, and its return', async () => {
    const [cluster, , follower] = await elected();
    const seen = record(follower);
    cluster.drop = ({ to }) => to === 'c';
    while (follower.node.status().quorum) await cluster.run(1);
    expect(seen).toEqual(['no quorum']);
    expect(follower.node.status()).toMatchObject({ role: 'follower', leader: 'a' });
    cluster.drop = () => false;
    await cluster.run(100);
    expect(seen).toEqual(['no quorum', 'quorum']);
  });

  it('reports on a follower a lost connection, and its own stop', async () => {
    const [cluster, , follower] = await elected();
    const seen = record(follower);
    follower.disconnected.add('b');
    await cluster.run(80);
    expect(seen).toEqual(['quorum -b']);
    await follower.node.close();
    expect(seen).toEqual(['quorum -b', 'no quorum -b']);
  });
});
