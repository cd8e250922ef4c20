interface Group {
  readonly reason: string;
  /** Keys of mutants, as the run names them. */
  readonly mutants: readonly string[];
}

/** Why mutants of the core may survive. */
const groups: readonly Group[] = [
  {
    reason: 'the field is written before it is first read',
    mutants: [
      'state.ts electionElapsed: 0 -> 1',
      'state.ts electionTimeout: 0 -> 1',
      'state.ts heartbeatElapsed: 0 -> 1',
      'state.ts promisedTick: 0 -> 1',
      'state.ts matched: 0 -> 1',
      'state.ts isTransferCampaign: false -> true',
      'state.ts uncommittedBytes: 0 -> 1',
      'state.ts released: 0 -> 1',
      'state.ts transferElapsed: 0 -> 1',
      'state.ts isTimeoutNowSent: false -> true',
      'state.ts isLeaseVoid: false -> true',
    ],
  },
  {
    reason: 'a leader releases only the entries after its election, which are all of its term',
    mutants: ['replication.ts releaseUncommitted: entry.term === state.term -> true'],
  },
  {
    reason: 'no snapshot has an index below 1',
    mutants: ['snapshot.ts requestSnapshot: 0 -> 1'],
  },
  {
    reason: 'the first ready is due anyway: it tells role and configuration',
    mutants: ['state.ts isFlushDue: false -> true'],
  },
  {
    reason: 'a name for each append, or a state that is none; any other would do',
    mutants: [
      'raft.ts #appendId: 0 -> 1',
      'raft.ts #takeAppend: ++this.#appendId -> --this.#appendId',
      'raft.ts #soft: 1 -> 2',
    ],
  },
  {
    reason: 'one entry is read whatever the limit',
    mutants: ['rollback.ts isRewritten: 0 -> 1'],
  },
  {
    reason: 'without leases nobody looks at the promise',
    mutants: ['state.ts constructor: 0 -> 1 (3)', 'state.ts constructor: options.lease -> true'],
  },
  {
    reason: 'saves making an event when there is no sink; `trace` asks again',
    mutants: [
      'state.ts commitTo: this.trace !== null -> true',
      'replication.ts appendOwn: state.trace !== null -> true',
      'trace.ts traceReceived: state.trace === null -> false',
      'trace.ts traceReceived: return; -> nothing',
      'trace.ts traceSent: state.trace === null -> false',
      'trace.ts traceSent: return; -> nothing',
      'trace.ts traceReady: state.trace === null -> false',
      'trace.ts traceReady: return; -> nothing',
    ],
  },
  {
    reason: 'saves putting an empty one in the place of an empty one',
    mutants: [
      'state.ts leaveRole: this.progress.size > 0 -> this.progress.size >= 0',
      'state.ts leaveRole: this.progress.size > 0 -> true',
      'state.ts leaveRole: this.votes.size > 0 -> this.votes.size >= 0',
      'state.ts leaveRole: this.votes.size > 0 -> true',
      'state.ts leaveRole: this.snapshotsDue.length > 0 -> this.snapshotsDue.length >= 0',
      'state.ts leaveRole: this.snapshotsDue.length > 0 -> true',
    ],
  },
  {
    reason: 'the reads are emptied, and then replaced: either would do',
    mutants: [
      'read-index.ts failAll: this.#rounds = []; -> nothing',
      'read-index.ts failAll: this.#gathering = []; -> nothing',
      'state.ts leaveRole: this.reads = new ReadIndexQueue(); -> nothing',
    ],
  },
  {
    reason:
      'what it guards against has no effect either: nothing is committed, sent or confirmed twice',
    mutants: [
      'leader.ts tickLeader: return; -> nothing',
      'leader.ts onAppendResponse: return; -> nothing (3)',
      'leader.ts onHeartbeatResponse: message.readRound > peer.readRound -> message.readRound >= peer.readRound',
      'leader.ts advanceCommit: isNews -> true',
      'membership.ts onLeaderCommit: return; -> nothing (2)',
      'replication.ts maybeCommit: index <= state.commit -> false',
      'replication.ts maybeCommit: index <= state.commit -> index < state.commit',
      'replication.ts maybeCommit: false -> true',
      'replication.ts maybeCommit: false -> true (2)',
      'snapshot.ts installSnapshot: lastIndex > state.commit -> lastIndex >= state.commit',
      'snapshot.ts installSnapshot: isNews -> true',
    ],
  },
  {
    reason: 'an acknowledgement that is not given is only given later, when the leader asks again',
    mutants: ['snapshot.ts installSnapshot: lastIndex + 1 -> lastIndex - 1'],
  },
  {
    reason: 'the reset has made the configuration that of the snapshot; done again it is the same',
    mutants: [
      'snapshot.ts installSnapshot: !isGivenUp -> true',
      'snapshot.ts onRestored: state.configs.apply(index); -> nothing',
    ],
  },
  {
    reason: 'what the snapshot holds is committed, and the commit leaves one of two equal entries',
    mutants: ['config.ts rebase: at.index > lastIndex -> at.index >= lastIndex'],
  },
  {
    reason: 'votes that are left over are not looked at by a leader',
    mutants: ['leader.ts becomeLeader: state.leaveRole(); -> nothing'],
  },
  {
    reason:
      'cannot happen while the invariants hold: every member has a progress, strangers are turned away before',
    mutants: [
      'leader.ts stepLeader: peer === undefined -> false',
      'leader.ts stepLeader: return; -> nothing',
      'replication.ts confirmedRound: 0 -> 1',
      'replication.ts maybeCommit: 0 -> 1',
    ],
  },
  {
    reason: 'a target that is level was asked before it was removed, one that is not is not asked',
    mutants: ['leader.ts continueTransfer: return; -> nothing (2)'],
  },
  {
    reason: 'nobody is no voter, so the transfer is refused',
    mutants: ['leader.ts handOver: heir !== null -> true'],
  },
  {
    reason: 'a candidate has a new term that is not durable, so the request waits in any case',
    mutants: ['candidate.ts requestVotes: 0 -> 1'],
  },
  {
    reason: 'the store knows the term of its compacted entry as well',
    mutants: [
      'log.ts constructor: lastIndex === compacted.index -> false',
      'log.ts term: index === this.#compacted.index -> false',
    ],
  },
  {
    reason: 'the last entry was answered for before',
    mutants: ['log.ts term: index > this.#last -> index >= this.#last'],
  },
  {
    reason: 'the terms are known to differ here',
    mutants: ['log.ts isUpToDate: lastTerm > this.#lastTerm -> lastTerm >= this.#lastTerm'],
  },
  {
    reason: 'the same entry is found, or is cut, one step later',
    mutants: [
      'log.ts findConflictByTerm: at > this.#compacted.index -> at >= this.#compacted.index',
      'log.ts compact: index > this.#compacted.index -> index >= this.#compacted.index',
      'log.ts compact: index > this.#compacted.index -> true',
      'log.ts #cutTail: from <= this.#tailFirst -> from < this.#tailFirst',
      'log.ts #cutTail: return; -> nothing',
      'log.ts reset: 0 -> 1 (2)',
      'raft.ts holds: meta.lastIndex <= state.commit -> meta.lastIndex < state.commit',
    ],
  },
  {
    reason: 'when the places of released entries are cut off: they are empty',
    mutants: [
      'log.ts #release: 1024 -> 1025',
      'log.ts #release: 2 -> 3',
      'log.ts #release: this.#head * 2 -> this.#head / 2',
      'log.ts #release: this.#head * 2 > this.#tail.length -> this.#head * 2 <= this.#tail.length',
      'log.ts #release: this.#head * 2 > this.#tail.length -> this.#head * 2 >= this.#tail.length',
      'log.ts #release: this.#head > 1024 && this.#head * 2 > this.#tail.length -> false',
      'log.ts #release: this.#head > 1024 && this.#head * 2 > this.#tail.length -> this.#head > 1024 || this.#head * 2 > this.#tail.length',
      'log.ts #release: this.#head > 1024 && this.#head * 2 > this.#tail.length -> true',
      'log.ts #release: this.#head > 1024 -> this.#head <= 1024',
      'log.ts #release: this.#head > 1024 -> this.#head >= 1024',
    ],
  },
  {
    reason: 'the next apply lets the same entries go',
    mutants: ['snapshot.ts onRestored: state.log.trim(index); -> nothing'],
  },
  {
    reason: "a follower's own vote decides nothing, and the next campaign counts again",
    mutants: ["raft.ts appendDone: state.role === 'candidate' -> true"],
  },
  {
    reason: 'snapshots are asked for by `ready`, which hands them out at once: none waits',
    mutants: ['raft.ts hasReady: 0 -> 1 (3)'],
  },
  {
    reason: 'who does not lead has no members to send to',
    mutants: ["raft.ts ready: state.role === 'leader' -> true"],
  },
  {
    reason:
      'following the same leader again restarts the election timer, as any of its messages does, and what is known of its log is learnt again',
    mutants: [
      'state.ts becomeFollower: term > this.term -> term >= this.term',
      'state.ts becomeFollower: isNewLeader -> true',
    ],
  },
  {
    reason: 'who is alone has a progress for itself, which nobody looks at',
    mutants: ['state.ts leaveRole: 0 -> 1'],
  },
  {
    reason: 'costs a `ready` that has nothing to do',
    mutants: [
      'state.ts leaveRole: false -> true (2)',
      'state.ts leaveRole: this.isFlushDue = false; -> nothing',
    ],
  },
  {
    reason: 'what is committed again stays so',
    mutants: ['state.ts commitTo: index <= this.commit -> index < this.commit'],
  },
  {
    reason: 'a short cut: the long way comes to the same',
    mutants: [
      'log.ts term: index === this.#last -> false',
      'log.ts takeAppend: this.#handed < this.#last -> this.#handed <= this.#last',
      'log.ts takeAppend: this.#handed < this.#last -> true',
      'quorum.ts votersOf: config.votersOutgoing.length === 0 -> false',
      'replication.ts releaseUncommitted: end === log.lastIndex -> false',
      'replication.ts releaseUncommitted: state.uncommittedBytes = 0; -> nothing',
      "replication.ts replicateTo: peer.state === 'snapshot' -> false",
      'replication.ts replicateTo: return; -> nothing',
    ],
  },
];

/** The reason of each mutant that may survive, by its key. */
export const reasons: Readonly<Record<string, string>> = Object.fromEntries(
  groups.flatMap(({ reason, mutants }) => mutants.map((key) => [key, reason])),
);
