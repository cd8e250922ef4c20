import { Packr } from 'msgpackr';
import { type ClusterConfig, initialConfig } from 'raft-ts';
import { describe, expect, it } from 'vitest';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind, decodeCommand, encodeCommand } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import { TokenLog } from '../../src/operator/token-log.ts';
import { FakeCluster, type FakeNode } from '../support/fake-cluster.ts';

const adminOf = ({ replicator }: FakeNode) =>
  new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, replicator);

async function settledCluster(): Promise<FakeCluster> {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3']).start();
  await cluster.clock.advance(5_000);
  return cluster;
}

const levelsOf = (cluster: FakeCluster) => cluster.nodes.map(({ state }) => state.featureLevel);
const kindsOf = (cluster: FakeCluster) => cluster.commands().map(({ kind }) => kind);
const raisesOf = (cluster: FakeCluster) =>
  cluster.commands().flatMap((it) => (it.kind === CommandKind.feature ? it.level : []));

describe('feature levels', () => {
  it('the leader raises the level once, when every member has said that it knows it', async () => {
    const cluster = await settledCluster();
    expect(levelsOf(cluster)).toEqual([5, 5, 5]);
    expect(raisesOf(cluster)).toEqual([5]);
    cluster.elect('fw2');
    await cluster.clock.advance(10_000);
    expect(raisesOf(cluster)).toEqual([5]);
    expect(kindsOf(cluster)).not.toContain(CommandKind.rollCall);
    const status = adminOf(cluster.node('fw3')).status();
    expect(status.featureLevel).toBe(5);
    expect(status.members.map(({ featureLevel }) => featureLevel)).toEqual([5, 5, 5]);
  });

  it('a cluster whose last member has never started has level 0 at first, and commits and stores a token', async () => {
    const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
    for (const id of ['fw1', 'fw2']) await cluster.node(id).start();
    const record = { type: 'api', name: 'ops', version: 1_800_000_000_000, details: '' } as const;
    const commit = new TokenLog(cluster.node('fw2').replicator).commit(record);
    await cluster.clock.advance(1_000);
    expect(await commit).toBe(true);
    const restored = ClusterState.decode(cluster.node('fw1').state.encode());
    expect([restored.featureLevel, restored.tokens.all()]).toEqual([0, [record]]);
  });

  it("such a cluster gets the previous release's level, also from a follower", async () => {
    const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
    // A leader of that release waits for the third member.
    await cluster.node('fw1').start();
    cluster.node('fw1').replicator.parts.featureAgreement.check = () => undefined;
    await cluster.node('fw2').start();
    await cluster.clock.advance(5_000);
    expect(raisesOf(cluster)).toEqual([5]);
    expect(cluster.node('fw1').state.featureLevel).toBe(5);
  });

  it('an entry that this program does not know stops it, and says what to do', () => {
    const newer = new Packr({ useRecords: false }).pack([1, 99, 'field']);
    expect(() => decodeCommand(newer)).toThrow(/unknown kind 99, .* upgrade this member/);
  });

  it('a member that says no level is read as an older one', () => {
    const said = ['fw1', ['10.0.0.1'], 'boot', 1];
    const older = new Packr({ useRecords: false }).pack([1, CommandKind.member, ...said]);
    expect(decodeCommand(older)).toMatchObject({ node: 'fw1', ready: true, featureLevel: 0 });
  });

  it('the level is in the state that checkpoints and snapshots keep', () => {
    const state = new ClusterState();
    state.raiseFeatureLevel({ kind: CommandKind.feature, level: 1 });
    announce(state, 'fw2');
    const copy = ClusterState.decode(state.encode());
    expect(copy.featureLevel).toBe(1);
    expect(copy.member('fw2')).toEqual(state.member('fw2'));
    const other = new ClusterState();
    other.replaceWith(copy);
    expect(other.featureLevel).toBe(1);
    expect(other.raiseFeatureLevel({ kind: CommandKind.feature, level: 0 }).kind).toBe('duplicate');
  });
});

describe('what a removed member has said', () => {
  const addresses = { fw1: 'fw1:1', fw2: 'fw2:1' };
  const both = initialConfig(addresses);
  const without: ClusterConfig = { ...both, voters: ['fw1'] };
  const again: ClusterConfig = { ...without, learners: ['fw2'] };

  it('is forgotten: after its return it is level only when it says so anew', () => {
    const state = new ClusterState();
    state.raiseFeatureLevel({ kind: CommandKind.feature, level: 1 });
    announce(state, 'fw2');
    state.synced({ kind: CommandKind.synced, node: 'fw2', kernelIncarnation: 'boot' });
    state.configure(both);
    expect(state.member('fw2')).toMatchObject({ synced: true, ready: true });
    state.configure({ ...without, votersOutgoing: ['fw1', 'fw2'] });
    expect(state.member('fw2')).toBeDefined();
    state.configure(without);
    expect(state.member('fw2')).toBeUndefined();
    state.configure(again);
    announce(state, 'fw2');
    expect(state.member('fw2')).toMatchObject({ synced: false });
  });

  it('is kept at level 0, as the programs did that wrote such logs', () => {
    const state = new ClusterState();
    announce(state, 'fw2');
    state.configure(without);
    expect(state.member('fw2')).toBeDefined();
  });
});

describe('progress of a member that joins', () => {
  const learnerAt = (node: FakeNode) =>
    adminOf(node)
      .status()
      .members.find(({ id }) => id === 'fw9');

  it('is known on every member, also behind a change of leader, and is not spoken of when it is level', async () => {
    const cluster = await settledCluster();
    const [leader, other] = [cluster.node('fw1'), cluster.node('fw2')];
    const length = cluster.log.length;
    cluster.learners.set('fw9', length - 4);
    leader.changed();
    await cluster.clock.advance(100);
    expect(learnerAt(leader)).toMatchObject({ matchIndex: length - 4, behind: 5 });
    expect(learnerAt(other)).toMatchObject({ matchIndex: length - 4, behind: 4 });
    cluster.elect('fw2');
    cluster.learners.set('fw9', length - 1);
    await cluster.clock.advance(1_000);
    expect(learnerAt(leader)).toMatchObject({ matchIndex: length - 1 });
    expect(learnerAt(other)?.behind).toBeGreaterThan(0);
    // It has everything now, and gets everything.
    const follow = () => cluster.learners.set('fw9', cluster.log.length);
    for (let i = 0; i < 20; i += 1) {
      follow();
      await cluster.clock.advance(100);
    }
    expect(learnerAt(leader)).toMatchObject({ behind: 0 });
    const said = kindsOf(cluster).filter((kind) => kind === CommandKind.progress).length;
    for (let i = 0; i < 20; i += 1) {
      follow();
      await cluster.clock.advance(100);
    }
    expect(kindsOf(cluster).filter((kind) => kind === CommandKind.progress)).toHaveLength(said);
  });

  it('is not spoken of again while there is none, as of a member that is down', async () => {
    const cluster = await settledCluster();
    cluster.learners.set('fw9', 2);
    await cluster.clock.advance(2_000);
    const said = kindsOf(cluster).filter((kind) => kind === CommandKind.progress).length;
    await cluster.clock.advance(10_000);
    expect(kindsOf(cluster).filter((kind) => kind === CommandKind.progress)).toHaveLength(said);
  });

  it('of a former life is forgotten', async () => {
    const cluster = await settledCluster();
    cluster.learners.set('fw9', 2);
    await cluster.clock.advance(1_000);
    cluster.learners.delete('fw9');
    cluster.node('fw2').changed();
    cluster.learners.set('fw9', 0);
    expect(learnerAt(cluster.node('fw2'))).toMatchObject({ matchIndex: null, behind: null });
  });
});

function announce(state: ClusterState, node: string): void {
  const said = { addresses: [], kernelIncarnation: 'boot', ready: true, featureLevel: 1 };
  state.announce({ kind: CommandKind.member, node, ...said }, 7);
}

it('commands of the cluster go through the log unchanged', () => {
  const commands = [
    { kind: CommandKind.feature, level: 3 },
    { kind: CommandKind.progress, node: 'fw9', matchIndex: 4, commitIndex: 9 },
  ] as const;
  for (const command of commands) expect(decodeCommand(encodeCommand(command))).toEqual(command);
});
