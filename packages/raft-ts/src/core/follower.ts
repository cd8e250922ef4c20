import { campaign } from './candidate.ts';
import type {
  AppendRequest,
  Heartbeat,
  RaftMessage,
  SnapshotMessage,
  TimeoutNow,
} from './message.ts';
import { hasOwnTermCommit } from './replication.ts';
import { admitAppend, admitSnapshot, checkHeartbeat, isRewritten } from './rollback.ts';
import { acknowledge, installSnapshot } from './snapshot.ts';
import type { RaftState } from './state.ts';
import type { Entry, Index, LogId } from './types.ts';

export function stepFollower(state: RaftState, message: RaftMessage | SnapshotMessage): void {
  if (message.kind === 'append') onAppend(state, message);
  else if (message.kind === 'heartbeat') onHeartbeat(state, message);
  else if (message.kind === 'snapshot') onSnapshot(state, message);
  else if (message.kind === 'timeout-now') onTimeoutNow(state, message);
}

function heardLeader(state: RaftState): void {
  state.electionElapsed = 0;
  state.promisedTick = state.now + state.options.electionTicksMin;
  state.electionsForgone = 0;
}

/**
 * How far the log equals the leader's: acknowledged by an append of this leader, or all of it when the last entry is
 * of the leader's term (log matching property).
 */
function matchedWithLeader(state: RaftState): Index {
  return state.log.lastTerm === state.term ? state.log.lastIndex : state.matched;
}

function onHeartbeat(state: RaftState, message: Heartbeat): void {
  heardLeader(state);
  state.allMatched = message.allMatched ?? 0;
  state.commitTo(Math.min(message.commit, matchedWithLeader(state)));
  if (state.expectsRollbacks) checkHeartbeat(state, message);
  const { id: from, term } = state;
  const { from: to, readRound } = message;
  const kind = 'heartbeat-response';
  const wantedSnapshot = state.isDiverged ? state.log.lastIndex + 1 : state.log.compacted.index;
  const wanted = state.isStateLost ? { wantedSnapshot } : {};
  state.sendDurable({ kind, from, to, term, readRound, ...wanted }, 0);
}

function onSnapshot(state: RaftState, message: SnapshotMessage): void {
  heardLeader(state);
  if (state.expectsRollbacks && !admitSnapshot(state, message.meta)) return;
  const isDue = installSnapshot(state, message.meta);
  state.matched = Math.max(state.matched, state.commit);
  if (isDue) return;
  acknowledge(state, message.from, state.commit);
}

function onAppend(state: RaftState, message: AppendRequest): void {
  heardLeader(state);
  if (state.expectsRollbacks && !admitAppend(state, message)) return;
  if (message.prevIndex < state.commit) {
    // The committed prefix is equal by leader completeness; only what lies behind it may be news.
    acknowledge(state, message.from, state.commit);
    return;
  }
  if (!state.log.matches(message.prevIndex, message.prevTerm)) {
    refuse(state, message);
    return;
  }
  store(state, message.entries);
  const last = message.prevIndex + message.entries.length;
  state.matched = Math.max(state.matched, last);
  // Raft paper figure 2: never beyond the last entry that this request vouches for.
  state.commitTo(Math.min(message.commit, last));
  // The log now has all that this leader has committed or counts on, whatever a rollback took.
  if (last >= message.commit && hasOwnTermCommit(state)) state.trustedTick = state.now;
  acknowledge(state, message.from, last);
}

/** Appends what is new; truncates only at a real conflict, since a late duplicate must not cut acknowledged entries. */
function store(state: RaftState, entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (entry.index <= state.log.lastIndex) {
      if (state.log.matches(entry.index, entry.term) && !isRewritten(state, entry)) continue;
      state.truncate(entry.index);
    }
    state.appendEntry(entry);
  }
}

/** A former leader asks for its uncommitted entries again: it may have written them after a rollback of its memory. */
function hintFor(state: RaftState, { prevIndex, prevTerm }: AppendRequest): LogId {
  const hint = state.log.findConflictByTerm(prevIndex, prevTerm);
  const isOwn = state.expectsRollbacks && hint.term === state.ledTerm;
  return isOwn ? state.log.findConflictByTerm(state.commit, hint.term) : hint;
}

function refuse(state: RaftState, message: AppendRequest): void {
  const { id: from, term } = state;
  const hint = hintFor(state, message);
  state.sendDurable(
    {
      kind: 'append-response',
      from,
      to: message.from,
      term,
      success: false,
      index: message.prevIndex,
      hintIndex: hint.index,
      hintTerm: hint.term,
    },
    0,
  );
}

function onTimeoutNow(state: RaftState, message: TimeoutNow): void {
  const { log } = state;
  if (log.stableIndex < message.lastIndex) return;
  if (!log.matches(message.lastIndex, message.lastTerm)) return;
  campaign(state, true);
}
