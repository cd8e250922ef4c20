import { expect, it, vi } from 'vitest';
import { Admin } from '../../src/operator/admin.ts';
import { FakeCluster } from '../support/fake-cluster.ts';

it('whom a new leader has not heard of yet is as reachable as the connection is, and its log is not known', async () => {
  const cluster = await new FakeCluster(['fw1', 'fw2']).start();
  const leader = cluster.node('fw1');
  const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, leader.replicator);
  const { members, ...status } = leader.status();
  const told = (matchIndex: number | null, connected: boolean) => {
    const other = { ...members[1]!, reachable: true, matchIndex, connected };
    vi.spyOn(leader, 'status').mockReturnValue({ ...status, members: [members[0]!, other] });
    return admin.status().members[1];
  };
  expect(told(null, false)).toMatchObject({ reachable: false, matchIndex: null, behind: null });
  expect(told(null, true)).toMatchObject({ reachable: true, matchIndex: null, behind: null });
  expect(told(1, false)).toMatchObject({ reachable: true, matchIndex: 1 });
  expect(told(1, true)).not.toHaveProperty('connected');
});
