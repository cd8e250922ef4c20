import { expect, it } from 'vitest';
import { problem } from '../../src/health/registry/problems.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { WatchedNode, watchedCluster } from '../support/watched-cluster.ts';

/** The standby of a pair, whose connections to the MASTER fail. */
async function cutOffStandby(reason, code = '') {
  const cluster = await new FakeCluster(['fw1', 'fw2']).start();
  const nodes: WatchedNode[] = [];
  for (const node of cluster.nodes) nodes.push(new WatchedNode(node, 'follow', () => nodes));
  const [fw1, fw2] = nodes;
  fw1.node.setVrrp('MASTER');
  await cluster.clock.advance(3_000);
  fw1.node.connected = false;
  cluster.leader = '';
  fw2.contacts.set('fw1', { failure: { reason, code, message: 'm' }, silentMs: 7_000 });
  await cluster.clock.advance(5_000);
  return Object.assign(fw2, { cluster });
}

const problemOf = ({ health }: WatchedNode, code: string) =>
  health.problems.find((it) => it.code === code);

it('M9 a standby that stays BACKUP names the member link, and advises no removal', async () => {
  const fw2 = await cutOffStandby('timeout');
  expect(fw2.health.summary).toMatch(
    /^fw2 cannot reach fw1 over the member link\. While keepalived stays BACKUP on fw2, fw1 carries the traffic\./,
  );
  expect(problemOf(fw2, 'member-unreachable').remedy).toMatch(/^Check the cable/);
  expect(problemOf(fw2, 'no-quorum').remedy).toMatch(/^Repair the member link to fw1/);
  expect(JSON.stringify(fw2.health)).not.toContain('--force');

  fw2.node.setVrrp('MASTER');
  expect(problemOf(fw2, 'member-unreachable').cause).toMatch(/^The firewall is down/);
  expect(problemOf(fw2, 'no-quorum').remedy).toMatch(/members remove fw1 --force.*raftwall up/);
});

it.each([
  ['feature-level', '', 'member-refused', false],
  ['certificate', 'UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'member-certificate-untrusted', false],
  ['certificate', 'CERT_HAS_EXPIRED', 'member-certificate-expired', false],
  ['cluster-id', '', 'cluster-name-mismatch', false],
  ['incarnation', '', 'member-refused', true],
])('M9 no-quorum after the refusal %s %s points to %s', async (reason, code, cause, mayForce) => {
  const fw2 = await cutOffStandby(reason, code);
  fw2.node.setVrrp('MASTER');
  const { remedy } = problemOf(fw2, 'no-quorum');
  expect(remedy).toContain(`Follow the remedy of ${cause}.`);
  expect(remedy.includes('--force')).toBe(mayForce);
});

it('M9 a larger cluster is not told to recover from members that are only refused', async () => {
  const { cluster, clock, fw1, fw2, fw3 } = await watchedCluster();
  for (const { node } of [fw2, fw3]) node.connected = false;
  cluster.leader = '';
  await clock.advance(5_000);
  expect(problemOf(fw1, 'no-quorum').remedy).toContain('raftwall recover');
  fw1.contacts.set('fw2', { failure: { reason: 'feature-level', code: '', message: 'm' } });
  expect(problemOf(fw1, 'no-quorum').remedy).not.toContain('raftwall recover');
});

it('M8 a clone reports what it is, and cannot remove the partner of its original', async () => {
  const fw2 = await cutOffStandby('clone');
  expect(fw2.log).toContainEqual(expect.stringMatching(/^error This node is a clone/));
  expect(problemOf(fw2, 'no-quorum').remedy).toContain('Follow the remedy of node-cloned.');
  const removal = fw2.admin.changeMembers({ kind: 'remove', id: 'fw1', force: true });
  await expect(removal).rejects.toThrow('this node is a clone');
});

/** Asks for the forced removal of fw1, and lets `meanwhile` happen three seconds later. @returns The refusal, or "removed". */
async function removeByForce(
  { node, admin, cluster }: Awaited<ReturnType<typeof cutOffStandby>>,
  meanwhile = (): void => undefined,
) {
  node.changeMembers = async (change) => void node.memberChanges.push(change);
  const outcome = admin
    .changeMembers({ kind: 'remove', id: 'fw1', force: true })
    .then(() => 'removed', String);
  await cluster.clock.advance(3_000);
  meanwhile();
  await cluster.clock.advance(6_000);
  expect(node.memberChanges).toHaveLength((await outcome) === 'removed' ? 1 : 0);
  return await outcome;
}

it('U2 a standby that stays BACKUP cannot remove the MASTER by force', async () => {
  const fw2 = await cutOffStandby('timeout');
  expect(await removeByForce(fw2)).toMatch(/fw2 is BACKUP, so fw1 may still have the VIPs/);
});

it('U2 the forced removal of a MASTER that has just died waits for the takeover', async () => {
  const fw2 = await cutOffStandby('timeout');
  expect(await removeByForce(fw2, () => fw2.node.setVrrp('MASTER'))).toBe('removed');
});

it('U2 a partner that returns during that wait is not removed', async () => {
  const fw2 = await cutOffStandby('timeout');
  const { cluster } = fw2;
  const repair = (): void => {
    cluster.node('fw1').connected = true;
    cluster.leader = 'fw1';
  };
  expect(await removeByForce(fw2, repair)).toMatch(/fw1 is reachable again/);
});

it('U2 the last state of a keepalived that has stopped does not prevent the removal', async () => {
  const fw2 = await cutOffStandby('timeout');
  fw2.problems = [problem('keepalived-stopped', 'fw2', 'm')];
  expect(await removeByForce(fw2)).toBe('removed');
});
