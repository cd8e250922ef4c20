import { describe, expect, it } from 'vitest';
import type { Message } from '../../src/core/message.ts';
import { RaftNode } from '../../src/node/raft-node.ts';
import type { RaftStatus } from '../../src/node/status.ts';
import { Ticker } from '../../src/node/ticker.ts';
import { leaseMs, resolveOptions } from '../../src/options.ts';
import { MemoryLogStore } from '../../src/testing/memory-log-store.ts';
import { SimClock } from '../../src/testing/sim-clock.ts';
import { ClockedCluster } from './clocked-cluster.ts';
import { Recorder } from './node-local-cluster.ts';

/** A clock whose loop can stand still: timers then fire late. */
class StallingClock extends SimClock {
  stallMs = 0;

  override setTimer(delayMs: number, callback: () => void): () => void {
    const extraMs = this.stallMs;
    this.stallMs = 0;
    return super.setTimer(delayMs + extraMs, callback);
  }
}

describe('Ticker', () => {
  it('L5 loop delay: says that it was late, and does not make up for the time that was lost', () => {
    const clock = new StallingClock();
    const calls: [number, boolean][] = [];
    const ticker = new Ticker(
      { tickMs: 15, lateMsMax: 150 },
      { clock, onTick: (ticks, isLate) => calls.push([ticks, isLate]) },
    );
    ticker.start();
    clock.runUntil(14);
    clock.stallMs = 1000;
    clock.runUntil(16);
    expect(calls).toEqual([[1, false]]);
    clock.runUntil(1040);
    expect(calls).toEqual([
      [1, false],
      [1, true],
    ]);
    clock.runUntil(1050);
    expect(calls.at(-1)).toEqual([1, false]);
    ticker.stop();
    clock.runUntil(5000);
    expect(calls.length).toBe(3);
  });

  it('makes up for small delays, so that time does not run slow under load', () => {
    const clock = new StallingClock();
    let ticks = 0;
    const ticker = new Ticker(
      { tickMs: 15, lateMsMax: 150 },
      { clock, onTick: (count) => (ticks += count) },
    );
    ticker.start();
    for (let i = 0; i < 10; i++) {
      clock.stallMs = 40;
      clock.runUntil((i + 1) * 150);
    }
    expect(ticks).toBeGreaterThanOrEqual(99);
    ticker.stop();
  });
});

describe('a leader whose loop is late time and again', () => {
  it('sends heartbeats in every turn of it, and goes on to lead', async () => {
    const cluster = new ClockedCluster(['a', 'b', 'c']);
    const leader = await cluster.elect();
    const { term } = leader.node.status();
    for (let turn = 0; turn < 20; turn++) {
      leader.freeze();
      await cluster.run(180);
      cluster.sent.length = 0;
      leader.thaw();
      await cluster.run(1);
      const beats = cluster.sent.filter(({ kind }) => kind === 'heartbeat');
      expect(beats.map(({ from }) => from)).toEqual([leader.id, leader.id]);
    }
    expect(leader.node.status()).toMatchObject({ role: 'leader', term });
  });
});

describe('a promise to a leader (rule V8)', () => {
  it('lasts as long as the lease, also when the loop reads the heartbeat after a pause and before its timers', () => {
    const clock = new StallingClock();
    const options = resolveOptions({
      id: 'b',
      members: { a: 'a:1', b: 'b:1', c: 'c:1' },
      leaseDriftMax: 0.1,
    });
    const store = new MemoryLogStore((commit) => clock.defer(commit));
    let receive: (message: Message) => void = () => {};
    let grantedAtMs = 0;
    const node = new RaftNode(
      options,
      {
        store,
        clock,
        stateMachine: new Recorder(),
        random: () => 0.99,
        transport: {
          start: async (listener) => {
            receive = listener;
          },
          send: (message) => {
            if (message.kind === 'vote-response' && message.granted) grantedAtMs ||= clock.nowMs();
          },
          setPeers: () => {},
          isReachable: () => true,
          stop: async () => {},
        },
      },
      store.restore(),
    );
    void node.start();
    const hear = (atMs: number): void => {
      clock.runUntil(atMs);
      receive({ kind: 'heartbeat', from: 'a', to: 'b', term: 1, commit: 0, readRound: 1 });
    };
    for (let atMs = 0; atMs <= 975; atMs += 75) hear(atMs);
    clock.stallMs = 145;
    const heardAtMs = 1_120;
    hear(heardAtMs);
    for (let atMs = heardAtMs; grantedAtMs === 0 && atMs < 3_000; atMs += 1) {
      clock.runUntil(atMs);
      const vote = { from: 'c', to: 'b', term: 2, lastIndex: 0, lastTerm: 0, transfer: false };
      receive({ kind: 'vote', ...vote });
    }
    expect(grantedAtMs - heardAtMs).toBeGreaterThan(leaseMs(options)!);
  });
});

describe('an idle member', () => {
  async function idleCluster(): Promise<ClockedCluster> {
    const cluster = new ClockedCluster(['a', 'b', 'c']);
    expect((await cluster.elect()).id).toBe('a');
    await cluster.run(300);
    return cluster;
  }

  /** Runs until the condition holds, and returns the time. */
  async function timeOf(cluster: ClockedCluster, holds: () => boolean): Promise<number> {
    while (!holds()) await cluster.run(1);
    return cluster.clock.nowMs();
  }

  /** Runs until the leader has just sent heartbeats, and returns the time. */
  function nextHeartbeat(cluster: ClockedCluster): Promise<number> {
    cluster.sent.length = 0;
    return timeOf(cluster, () => cluster.sent.some(({ kind }) => kind === 'heartbeat'));
  }

  it('wakes once for each heartbeat', async () => {
    const cluster = await idleCluster();
    const wakes = (): number[] =>
      [...cluster.members.values()].map(({ metrics }) => metrics.of('loopDelaySeconds'));
    const before = wakes();
    cluster.sent.length = 0;
    await cluster.run(40 * 75);
    expect(wakes()).toEqual(before.map((count) => count + 40));
    expect(cluster.sent.filter(({ kind }) => kind === 'heartbeat')).toHaveLength(2 * 40);
  });

  it('measures the delay of its loop at every tick while entries are appended', async () => {
    const cluster = await idleCluster();
    const { node, metrics } = cluster.get('a');
    const before = metrics.of('loopDelaySeconds');
    for (let ms = 0; ms < 20 * 15; ms += 5) {
      void node.propose(Uint8Array.of(1));
      await cluster.run(5);
    }
    expect(metrics.of('loopDelaySeconds') - before).toBe(20);
  });

  it('steps down, loses its quorum and campaigns at the exact tick', async () => {
    const cluster = await idleCluster();
    const sentMs = await nextHeartbeat(cluster);
    await cluster.run(5);
    cluster.drop = () => true;
    const after = async (id: string, holds: (status: RaftStatus) => boolean): Promise<number> =>
      (await timeOf(cluster, () => holds(cluster.get(id).node.status()))) - sentMs;
    expect(await after('b', ({ quorum }) => !quorum)).toBe(20 * 15);
    expect(await after('a', ({ role }) => role !== 'leader')).toBe(21 * 15);
    expect(await after('b', ({ role }) => role !== 'follower')).toBe(25 * 15);
  });

  it('gives a transfer that begins during a sleep a whole election timeout', async () => {
    const cluster = await idleCluster();
    const { node } = cluster.get('a');
    await nextHeartbeat(cluster);
    await cluster.run(61);
    cluster.drop = ({ kind }) => kind === 'timeout-now';
    node.transferLeadership('b').catch(() => {});
    await cluster.run(290);
    const refused = expect(node.propose(Uint8Array.of(1))).rejects.toThrow(/transfer/);
    await cluster.run(10);
    await refused;
    await Promise.all([node.propose(Uint8Array.of(1)), cluster.run(10)]);
  });

  it('L5 detects a stall that begins during a sleep', () => {
    const clock = new StallingClock();
    const calls: [number, boolean, number | null][] = [];
    const ticker = new Ticker(
      { tickMs: 15, lateMsMax: 150 },
      { clock, onTick: (...call) => calls.push(call), ticksToSleep: () => 5 },
    );
    ticker.start();
    clock.stallMs = 100;
    clock.runUntil(250);
    expect(calls).toEqual([
      [5, false, 0],
      [1, true, 100],
    ]);
  });
});

it('a slowed group sends fewer heartbeats, and elects in the usual time once it is woken', async () => {
  const cluster = new ClockedCluster(['a', 'b', 'c']);
  const leader = await cluster.elect();
  const followers = [...cluster.members.values()].filter((it) => it !== leader);
  for (const { node } of [...followers, leader]) node.slowDown(20);
  cluster.sent.length = 0;
  await cluster.run(15_000);
  expect(cluster.sent.filter(({ kind }) => kind === 'heartbeat')).toHaveLength(20);
  leader.freeze();
  for (const { node } of followers) node.slowDown(1);
  await cluster.run(600);
  expect(followers.map(({ node }) => node.status().role)).toContain('leader');
  expect(() => leader.node.slowDown(0)).toThrow('factor');
});
