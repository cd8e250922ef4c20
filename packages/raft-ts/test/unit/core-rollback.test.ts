import { describe, expect, it } from 'vitest';
import type { AppendRequest } from '../../src/core/message.ts';
import {
  appendOf,
  CoreBench,
  CoreCluster,
  type CoreSetup,
  electionTicks,
  ofKind,
} from './core-bench.ts';
import {
  ackOf,
  beatAckOf,
  beatOf,
  preBallotOf,
  preVoteOf,
  refusalOf,
  snapshotOf,
  voteOf,
} from './core-messages.ts';

function benchOf(setup: CoreSetup, rollbackWaitTicks: number | null = 0): CoreBench {
  return new CoreBench({ ...setup, options: { rollbackWaitTicks } });
}

/** The same request with other data in its last entry. */
function rewritten(request: AppendRequest, data: readonly number[]): AppendRequest {
  const last = { ...request.entries.at(-1)!, data: Uint8Array.from(data) };
  return { ...request, entries: request.entries.with(-1, last) };
}

describe('L6 a follower that was rolled back', () => {
  it.each([[[1]], [[1, 1, 1, 1, 1]]])('catches up in the same term from the log %j', (log) => {
    const cluster = new CoreCluster(['a', 'b', 'c'].map((id) => new CoreBench({ id, log: [1] })));
    const leader = cluster.get('a');
    leader.core.campaign();
    cluster.deliver();
    cluster.benches.set('b', new CoreBench({ id: 'b', log }));
    leader.core.propose(Uint8Array.of(1));
    cluster.tick(electionTicks);
    expect(cluster.get('b').log).toEqual([1, 2, 2]);
  });

  it('no longer counts for the entries that it has lost', () => {
    const leader = new CoreBench({ log: [1] }).lead('b');
    leader.acknowledge('b', 2);
    leader.core.reportUnreachable('b');
    leader.step(refusalOf('b', 2, 2, [0, 0]));
    expect(leader.core.state.progress.get('b')).toMatchObject({ match: 0, next: 3 });
  });

  it('has a restricted vote once a heartbeat commits more than it has', () => {
    const bench = benchOf({ log: [1] });
    bench.step(beatOf('b', 1, 1));
    expect(bench.core.state.isVoteRestricted).toBe(false);
    bench.step(beatOf('b', 1, 2));
    expect(bench.core.state.isVoteRestricted).toBe(true);
  });
});

describe('L6 the vote after a start', () => {
  it('is restricted until the wait is over', () => {
    const bench = benchOf({ log: [1] }, 5);
    bench.tick(4);
    expect(bench.step(voteOf('b', 2, [1, 1]))).toMatchObject([{ granted: true, tornLog: true }]);
    bench.tick(1);
    expect(bench.step(voteOf('b', 3, [1, 1]))).toMatchObject([{ granted: true, tornLog: false }]);
  });

  it('is restricted until the log has all that the leader has committed in its term', () => {
    const bench = benchOf({ log: [1] }, 1_000);
    bench.step(appendOf('b', 2, [1, 1], [], 1));
    bench.step(appendOf('b', 2, [1, 1], [2], 3));
    expect(bench.core.state.isVoteRestricted).toBe(true);
    bench.step(appendOf('b', 2, [2, 2], [2], 3));
    expect(bench.core.state.isVoteRestricted).toBe(false);
  });

  it('does not help a former leader to win the term that it has forgotten', () => {
    const bench = benchOf({ term: 2, votedFor: 'b' });
    expect(bench.step(preVoteOf('b', 2))).toMatchObject([{ granted: false, term: 2 }]);
    expect(bench.step(preVoteOf('b', 3))).toMatchObject([{ granted: true }]);
  });

  it('makes no majority for the member itself', () => {
    const bench = benchOf({ log: [1] }, 1_000);
    bench.tick(electionTicks);
    bench.step(preBallotOf('b', 2));
    expect(bench.core.state.role).toBe('pre-candidate');
    expect(bench.lead('b', 'c').core.state.isVoteRestricted).toBe(false);
  });
});

describe('L6 a leader whose memory was rolled back', () => {
  it('steps down when a follower has more than it has', () => {
    const bench = benchOf({ log: [1] }).lead('b');
    bench.step(ackOf('b', 2, 2));
    expect(bench.core.state.role).toBe('leader');
    bench.step(ackOf('b', 2, 3));
    expect(bench.core.state).toMatchObject({ role: 'follower', isVoteRestricted: true });
  });

  it.each([[[1, 9]], [[1, 2, 3]]])('loses its term when it sends %j for an entry', (data) => {
    const bench = benchOf({ log: [1, 1] });
    const request = appendOf('b', 1, [0, 0], [1, 1]);
    expect(bench.step(request)).toMatchObject([{ success: true }]);
    expect(bench.step(rewritten(request, data))).toEqual([]);
    expect(bench.core.state).toMatchObject({ term: 2, leader: null, isDiverged: false });
  });

  it('replaces the entries that it has written since', () => {
    const bench = benchOf({ log: [1] }).lead('b');
    bench.acknowledge('b', 2);
    bench.core.propose(Uint8Array.of(9));
    bench.settle();
    expect(bench.step(appendOf('b', 3, [5, 2], []))).toMatchObject([{ hintIndex: 2 }]);
    bench.step(appendOf('b', 3, [2, 2], [2, 3], 3));
    expect(bench.applied.at(-1)!.data).toEqual(Uint8Array.of(2, 3));
    expect(bench.step(appendOf('b', 3, [5, 3], []))).toMatchObject([{ hintIndex: 4 }]);
  });
});

describe('L6 a member with committed entries that the leader lacks', () => {
  const newer = { log: [1, 1, 1, 1, 1], applied: 4, compacted: 2 };

  it.each([
    ['an entry', appendOf('b', 2, [2, 1], [1, 2])],
    ['the entry before', appendOf('b', 2, [4, 2], [])],
    ['a compacted entry', appendOf('b', 2, [1, 2], [])],
    ['other data', rewritten(appendOf('b', 2, [3, 1], [1]), [9])],
    ['a snapshot', snapshotOf('b', 2, [3, 2])],
  ])('detects that by %s, and takes a snapshot beyond its log', (_, message) => {
    const bench = benchOf(newer);
    expect(bench.step(message)).toEqual([]);
    expect(bench.step(beatOf('b', 2))).toMatchObject([{ wantedSnapshot: 6 }]);
    bench.step(snapshotOf('b', 2, [5, 2]));
    expect(bench.restoring).toBe(null);
    bench.step(snapshotOf('b', 2, [6, 2]));
    expect(bench.restore()).toMatchObject([{ success: true, index: 6 }]);
    expect(bench.core.state.isStateLost).toBe(false);
  });

  it.each([
    ['a late request', appendOf('b', 2, [0, 0], [1, 1, 1])],
    ['a conflict after its commit index', appendOf('b', 2, [4, 1], [2])],
    ['an older snapshot', snapshotOf('b', 2, [3, 1])],
  ])('does not take %s for that', (_, message) => {
    expect(benchOf(newer).step(message)).toMatchObject([{ success: true }]);
  });

  it('judges the next leader again', () => {
    const bench = benchOf(newer);
    bench.step(appendOf('b', 2, [4, 2], []));
    expect(bench.step(appendOf('c', 3, [5, 1], [3]))).toMatchObject([{ success: true }]);
  });

  it('makes the leader extend its log to that snapshot, in batches and not during a transfer', () => {
    const leader = benchOf({}).lead('b');
    const ask = (wantedSnapshot: number): number => {
      leader.step({ ...beatAckOf('c', 1), wantedSnapshot });
      return leader.log.length;
    };
    expect([ask(1_030), ask(1_030)]).toEqual([1_024, 1_024]);
    leader.acknowledge('b', 1_024);
    expect(ask(1_030)).toBe(1_030);
    leader.core.transferLeadership('b');
    expect(ask(1_040)).toBe(1_030);
  });
});

describe('L6 without the option', () => {
  it('a follower never gives up its state or its vote', () => {
    const bench = benchOf({ log: [1, 1, 1], applied: 2 }, null);
    bench.step(rewritten(appendOf('b', 2, [2, 1], [1], 3), [9]));
    bench.step(appendOf('b', 2, [1, 2], []));
    bench.step(snapshotOf('b', 2, [2, 2]));
    bench.step(beatOf('b', 2, 9));
    expect(bench.applied.at(-1)!.data).toEqual(Uint8Array.of(1, 3));
    expect(bench.core.state).toMatchObject({ isDiverged: false, isVoteRestricted: false });
  });

  it('a leader adds no entries, and trusts its own', () => {
    const bench = benchOf({}, null).lead('b');
    bench.step({ ...beatAckOf('c', 1), wantedSnapshot: 5 });
    expect(() => bench.step(ackOf('b', 1, 2))).toThrow(/does not exist/);
    const answers = ofKind(bench.step(appendOf('b', 2, [5, 1], [])), 'append-response');
    expect(answers).toMatchObject([{ hintIndex: 1 }]);
  });
});
